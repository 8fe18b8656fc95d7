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

  <!-- A module of its own, because it packs the starter, whose tests need the distribution that deploy builds. -->
  <artifactId>walnut-archive</artifactId>
  <packaging>pom</packaging>
  <name>Walnut release archive</name>
  <description>Packs the distribution and a Maven repository, and tests the result.</description>

  <properties>
    <checkout>${project.basedir}/../..</checkout>
    <archive.file>${checkout}/deploy/target/walnut-${project.version}.tar.gz</archive.file>
    <maven.install.skip>true</maven.install.skip>
    <maven.deploy.skip>true</maven.deploy.skip>
    <!-- Every release build tests its archive, whichever suites the other modules run. -->
    <includedTestTags>any() | none()</includedTestTags>
    <!-- .ci/run has a step of its own for them. -->
    <archiveTests.phase>integration-test</archiveTests.phase>
    <surefire.printSummary>true</surefire.printSummary>
    <maven.test.redirectTestOutputToFile>false</maven.test.redirectTestOutputToFile>
  </properties>

  <!-- These order the build. Together they depend on all other modules. -->
  <dependencies>
    <dependency>
      <groupId>io.walnut</groupId>
      <artifactId>walnut-chaos-tests</artifactId>
      <version>${project.version}</version>
      <exclusions>
        <exclusion>
          <groupId>*</groupId>
          <artifactId>*</artifactId>
        </exclusion>
      </exclusions>
    </dependency>
    <dependency>
      <groupId>io.walnut</groupId>
      <artifactId>walnut-bom</artifactId>
      <version>${project.version}</version>
      <type>pom</type>
    </dependency>
    <dependency>
      <groupId>io.walnut</groupId>
      <artifactId>walnut-spring-boot-starter</artifactId>
      <version>${project.version}</version>
      <exclusions>
        <exclusion>
          <groupId>*</groupId>
          <artifactId>*</artifactId>
        </exclusion>
      </exclusions>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-antrun-plugin</artifactId>
        <version>3.2.0</version>
        <executions>
          <execution>
            <id>repository</id>
            <phase>prepare-package</phase>
            <goals>
              <goal>run</goal>
            </goals>
            <configuration>
              <target>
                <property name="repository" value="${project.build.directory}/maven-repository"/>
                <macrodef name="add">
                  <attribute name="module"/>
                  <attribute name="artifact"/>
                  <sequential>
                    <copy file="${checkout}/@{module}/target/flattened-pom.xml"
                        tofile="${repository}/io/walnut/@{artifact}/${project.version}/@{artifact}-${project.version}.pom"/>
                    <copy todir="${repository}/io/walnut/@{artifact}/${project.version}">
                      <fileset dir="${checkout}/@{module}/target">
                        <include name="@{artifact}-${project.version}.jar"/>
                        <include name="@{artifact}-${project.version}-sources.jar"/>
                        <include name="@{artifact}-${project.version}-javadoc.jar"/>
                      </fileset>
                    </copy>
                  </sequential>
                </macrodef>
                <delete dir="${repository}"/>
                <add module="client/bom" artifact="walnut-bom"/>
                <add module="client" artifact="walnut-client"/>
                <add module="client/spring-boot-starter" artifact="walnut-spring-boot-starter"/>
                <add module="client/testcontainers" artifact="walnut-testcontainers"/>
                <add module="wal-engine" artifact="walnut-wal"/>
                <add module="wal-engine/logs" artifact="walnut-wal-engine"/>
                <add module="raft-node" artifact="walnut-raft-node"/>
                <add module="raft-node/kafka" artifact="walnut-kafka"/>
                <add module="raft-node/cli" artifact="walnut-cli"/>
                <add module="chaos-tests" artifact="walnut-chaos-tests"/>
                <checksum algorithm="SHA-1" fileext=".sha1">
                  <fileset dir="${repository}"/>
                </checksum>
              </target>
            </configuration>
          </execution>
          <execution>
            <id>checksum</id>
            <phase>package</phase>
            <goals>
              <goal>run</goal>
            </goals>
            <configuration>
              <target>
                <checksum file="${archive.file}" algorithm="SHA-256" fileext=".sha256" pattern="{0}  {1}" forceoverwrite="true"/>
              </target>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-assembly-plugin</artifactId>
        <configuration>
          <descriptors>
            <descriptor>src/assembly/archive.xml</descriptor>
          </descriptors>
          <outputDirectory>${checkout}/deploy/target</outputDirectory>
          <finalName>walnut-${project.version}</finalName>
          <appendAssemblyId>false</appendAssemblyId>
          <tarLongFileMode>posix</tarLongFileMode>
          <attach>false</attach>
        </configuration>
        <executions>
          <execution>
            <id>archive</id>
            <phase>prepare-package</phase>
            <goals>
              <goal>single</goal>
            </goals>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-compiler-plugin</artifactId>
        <executions>
          <execution>
            <goals>
              <goal>testCompile</goal>
            </goals>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <systemPropertyVariables>
            <walnut.archive>${archive.file}</walnut.archive>
            <walnut.version>${project.version}</walnut.version>
            <maven.home>${maven.home}</maven.home>
          </systemPropertyVariables>
        </configuration>
        <executions>
          <execution>
            <phase>${archiveTests.phase}</phase>
            <goals>
              <goal>test</goal>
            </goals>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
