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

  <artifactId>walnut-wal-engine</artifactId>
  <name>Walnut named logs</name>
  <description>The state of named logs on top of the write-ahead log, which it includes as a dependency.</description>

  <properties>
    <maven.jar.forceCreation>${modularJar.recreate}</maven.jar.forceCreation>
    <maven.javadoc.skip>false</maven.javadoc.skip>
    <internal.packages>io.walnut.wal.logs.*</internal.packages>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.walnut</groupId>
      <artifactId>walnut-wal</artifactId>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-api</artifactId>
    </dependency>
    <dependency>
      <groupId>io.walnut</groupId>
      <artifactId>walnut-wal</artifactId>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>ch.qos.logback</groupId>
      <artifactId>logback-classic</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>com.code-intelligence</groupId>
      <artifactId>jazzer-junit</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <executions>
          <execution>
            <id>default-test</id>
            <configuration>
              <excludedGroups>${excludedTestTags},jazzer</excludedGroups>
              <argLine>${surefire.jvm.args} ${quickTests.args}</argLine>
            </configuration>
          </execution>
          <!-- Its agent rewrites every class that the JVM loads. -->
          <execution>
            <id>jazzer</id>
            <phase>${agentTests.phase}</phase>
            <goals>
              <goal>test</goal>
            </goals>
            <configuration>
              <groups>(${includedTestTags}) &amp; jazzer</groups>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <!-- Programs that require the module io.walnut.wal get both jars. Otherwise Maven would put only one on the module path. -->
        <groupId>org.moditect</groupId>
        <artifactId>moditect-maven-plugin</artifactId>
        <version>1.3.0.Final</version>
        <executions>
          <execution>
            <phase>package</phase>
            <goals>
              <goal>add-module-info</goal>
            </goals>
            <configuration>
              <overwriteExistingFiles>true</overwriteExistingFiles>
              <module>
                <moduleInfoSource>
                  module io.walnut.wal {
                    requires transitive io.walnut.wal.core;
                    requires org.slf4j;
                    exports io.walnut.wal.logs;
                    exports io.walnut.wal.logs.archive;
                    exports io.walnut.wal.logs.check;
                    exports io.walnut.wal.logs.command;
                    exports io.walnut.wal.logs.gaps;
                    exports io.walnut.wal.logs.image;
                    exports io.walnut.wal.logs.index;
                    exports io.walnut.wal.logs.machine;
                    exports io.walnut.wal.logs.state;
                    exports io.walnut.wal.store;
                  }
                </moduleInfoSource>
              </module>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
