<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <!-- No parent: a service would import its versions of Jackson, Protobuf and other libraries, too. -->
  <groupId>io.walnut</groupId>
  <artifactId>walnut-bom</artifactId>
  <version>0.1.0-SNAPSHOT</version>
  <packaging>pom</packaging>
  <name>Walnut BOM</name>
  <description>The versions of Walnut's libraries.</description>

  <dependencyManagement>
    <dependencies>
      <dependency>
        <groupId>io.walnut</groupId>
        <artifactId>walnut-client</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.walnut</groupId>
        <artifactId>walnut-spring-boot-starter</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.walnut</groupId>
        <artifactId>walnut-testcontainers</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.walnut</groupId>
        <artifactId>walnut-wal-engine</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.walnut</groupId>
        <artifactId>walnut-raft-node</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.walnut</groupId>
        <artifactId>walnut-chaos-tests</artifactId>
        <version>${project.version}</version>
      </dependency>
    </dependencies>
  </dependencyManagement>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-install-plugin</artifactId>
        <version>3.1.4</version>
      </plugin>
      <!-- So that `mvn spotless:apply` works in the top directory. -->
      <plugin>
        <groupId>com.diffplug.spotless</groupId>
        <artifactId>spotless-maven-plugin</artifactId>
        <version>3.1.0</version>
      </plugin>
    </plugins>
  </build>
</project>
