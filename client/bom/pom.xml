<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <!-- No parent: a service would import its versions of Jackson, Protobuf and other libraries, too. -->
  <groupId>io.walnut</groupId>
  <artifactId>walnut-bom</artifactId>
  <version>${revision}</version>
  <packaging>pom</packaging>
  <name>Walnut BOM</name>
  <description>The versions of Walnut's libraries.</description>
  <licenses>
    <license>
      <name>Apache-2.0</name>
      <url>https://www.apache.org/licenses/LICENSE-2.0.txt</url>
    </license>
  </licenses>
  <url>${walnut.url}</url>
  <scm>
    <url>${walnut.url}</url>
    <connection>scm:git:${walnut.url}</connection>
  </scm>
  <developers>
    <developer>
      <name>The Walnut authors</name>
    </developer>
  </developers>

  <properties>
    <revision>0.6.0</revision>
    <walnut.url/>
  </properties>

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
        <artifactId>walnut-wal</artifactId>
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
        <artifactId>walnut-kafka</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.walnut</groupId>
        <artifactId>walnut-cli</artifactId>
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
        <version>3.2.0</version>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-deploy-plugin</artifactId>
        <version>3.2.0</version>
      </plugin>
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>flatten-maven-plugin</artifactId>
        <version>1.10.2</version>
        <configuration>
          <flattenMode>oss</flattenMode>
          <outputDirectory>${project.build.directory}</outputDirectory>
          <flattenedPomFilename>flattened-pom.xml</flattenedPomFilename>
          <updatePomFile>true</updatePomFile>
          <pomElements>
            <dependencyManagement>resolve</dependencyManagement>
          </pomElements>
        </configuration>
        <executions>
          <execution>
            <phase>prepare-package</phase>
            <goals>
              <goal>flatten</goal>
            </goals>
          </execution>
        </executions>
      </plugin>
      <!-- So that `mvn spotless:apply` works in the top directory. -->
      <plugin>
        <groupId>com.diffplug.spotless</groupId>
        <artifactId>spotless-maven-plugin</artifactId>
        <version>3.12.0</version>
      </plugin>
    </plugins>
  </build>
</project>
