<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>io.walnut</groupId>
    <artifactId>walnut</artifactId>
    <version>${revision}</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>

  <artifactId>walnut-simulation</artifactId>
  <name>Walnut simulation</name>
  <description>Runs everything above Ratis from a seed, and judges it by the promises of the manual.</description>

  <properties>
    <maven.install.skip>true</maven.install.skip>
    <maven.deploy.skip>true</maven.deploy.skip>
    <maven.source.skip>true</maven.source.skip>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.walnut</groupId>
      <artifactId>walnut-cli</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.walnut</groupId>
      <artifactId>walnut-kafka</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.walnut</groupId>
      <artifactId>walnut-client</artifactId>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.walnut</groupId>
      <artifactId>walnut-wal</artifactId>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.walnut</groupId>
      <artifactId>walnut-raft-node</artifactId>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.jboss.byteman</groupId>
      <artifactId>byteman</artifactId>
      <scope>test</scope>
    </dependency>
    <!-- The node's test jar registers a listener of the launcher. -->
    <dependency>
      <groupId>org.junit.platform</groupId>
      <artifactId>junit-platform-launcher</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <argLine>${surefire.jvm.args} ${surefire.brief.args}</argLine>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
