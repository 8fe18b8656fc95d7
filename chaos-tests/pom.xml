<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>io.walnut</groupId>
    <artifactId>walnut</artifactId>
    <version>${revision}</version>
  </parent>

  <artifactId>walnut-chaos-tests</artifactId>
  <name>Walnut chaos tests</name>
  <description>Workloads, faults, histories and checkers that prove the promise.</description>

  <properties>
    <maven.javadoc.skip>false</maven.javadoc.skip>
    <documented.files>io/walnut/chaos/sim/*.java</documented.files>
    <documented.sourcepath>-sourcepath "${project.basedir}/src/main/java"</documented.sourcepath>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.walnut</groupId>
      <artifactId>walnut-raft-node</artifactId>
    </dependency>
    <!-- The optional dependencies are for the command 'chaos'. Users of the simulation kit do not get them. -->
    <dependency>
      <groupId>io.walnut</groupId>
      <artifactId>walnut-cli</artifactId>
      <optional>true</optional>
    </dependency>
    <dependency>
      <groupId>io.walnut</groupId>
      <artifactId>walnut-kafka</artifactId>
      <optional>true</optional>
    </dependency>
    <dependency>
      <groupId>com.google.guava</groupId>
      <artifactId>guava</artifactId>
    </dependency>
    <dependency>
      <groupId>org.hdrhistogram</groupId>
      <artifactId>HdrHistogram</artifactId>
    </dependency>
    <!-- The hash that S2's histories are made of. -->
    <dependency>
      <groupId>com.dynatrace.hash4j</groupId>
      <artifactId>hash4j</artifactId>
    </dependency>
    <dependency>
      <groupId>com.fasterxml.jackson.core</groupId>
      <artifactId>jackson-core</artifactId>
    </dependency>
    <dependency>
      <groupId>com.fasterxml.jackson.core</groupId>
      <artifactId>jackson-databind</artifactId>
    </dependency>
    <dependency>
      <groupId>info.picocli</groupId>
      <artifactId>picocli</artifactId>
      <optional>true</optional>
    </dependency>
    <!-- Of the simulation kit: who uses it has JUnit, and the program does not need it. -->
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter-api</artifactId>
      <scope>provided</scope>
    </dependency>
    <!-- Runs tests that must fail, and tests in JVMs of their own. -->
    <dependency>
      <groupId>org.junit.platform</groupId>
      <artifactId>junit-platform-launcher</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.testcontainers</groupId>
      <artifactId>testcontainers</artifactId>
    </dependency>
    <dependency>
      <groupId>io.walnut</groupId>
      <artifactId>walnut-testcontainers</artifactId>
      <version>${project.version}</version>
      <scope>test</scope>
    </dependency>
    <!-- Plants bugs into JVMs under test. Under the LGPL: it must not come into what is given away. -->
    <dependency>
      <groupId>org.jboss.byteman</groupId>
      <artifactId>byteman</artifactId>
      <scope>test</scope>
    </dependency>
    <!-- The image is built from the distribution, which must be packed first. -->
    <dependency>
      <groupId>io.walnut</groupId>
      <artifactId>walnut-deploy</artifactId>
      <version>${project.version}</version>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>build-helper-maven-plugin</artifactId>
      </plugin>
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>exec-maven-plugin</artifactId>
        <executions>
          <!-- What a run says that it tested; empty outside of git. -->
          <execution>
            <id>commit</id>
            <phase>generate-resources</phase>
            <goals>
              <goal>exec</goal>
            </goals>
            <configuration>
              <executable>sh</executable>
              <arguments>
                <argument>-c</argument>
                <argument>mkdir -p target/classes/META-INF/walnut; git describe --always --dirty --abbrev=12 --exclude '*' &gt;target/classes/META-INF/walnut/commit 2&gt;/dev/null || true</argument>
              </arguments>
              <workingDirectory>${project.basedir}</workingDirectory>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-clean-plugin</artifactId>
        <executions>
          <!-- Scripts expect one directory target/walnut-*, also after a build with another version. -->
          <execution>
            <id>other-versions</id>
            <phase>prepare-package</phase>
            <goals>
              <goal>clean</goal>
            </goals>
            <configuration>
              <excludeDefaultDirectories>true</excludeDefaultDirectories>
              <filesets>
                <fileset>
                  <directory>${project.build.directory}</directory>
                  <includes>
                    <include>walnut-*/**</include>
                  </includes>
                  <excludes>
                    <exclude>walnut-chaos-${project.version}/**</exclude>
                    <exclude>*.jar</exclude>
                  </excludes>
                </fileset>
              </filesets>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-assembly-plugin</artifactId>
        <configuration>
          <descriptors>
            <descriptor>src/assembly/chaos.xml</descriptor>
          </descriptors>
          <finalName>walnut-chaos-${project.version}</finalName>
          <appendAssemblyId>false</appendAssemblyId>
          <attach>false</attach>
        </configuration>
        <executions>
          <execution>
            <id>chaos</id>
            <phase>package</phase>
            <goals>
              <goal>single</goal>
            </goals>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-jar-plugin</artifactId>
        <executions>
          <execution>
            <goals>
              <goal>test-jar</goal>
            </goals>
            <configuration>
              <!-- Also with -Dmaven.test.skip, as in wal-engine. -->
              <skip>false</skip>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <argLine>${surefire.jvm.args} ${surefire.brief.args}</argLine>
          <!-- No image can be pulled everywhere: neither the one that reaps containers, nor the one that checks the engine
               and finds the address of its host. -->
          <environmentVariables>
            <WALNUT_JAVA_OPTS>${processes.jvm.args}</WALNUT_JAVA_OPTS>
            <WALNUT_CLIENT_JAVA_OPTS>${processes.jvm.args}</WALNUT_CLIENT_JAVA_OPTS>
            <WALNUT_NODE_JAVA_OPTS>${processes.jvm.args}</WALNUT_NODE_JAVA_OPTS>
            <TESTCONTAINERS_RYUK_DISABLED>true</TESTCONTAINERS_RYUK_DISABLED>
            <TESTCONTAINERS_CHECKS_DISABLE>true</TESTCONTAINERS_CHECKS_DISABLE>
            <TESTCONTAINERS_HOST_OVERRIDE>localhost</TESTCONTAINERS_HOST_OVERRIDE>
          </environmentVariables>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
