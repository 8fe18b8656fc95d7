<assembly xmlns="http://maven.apache.org/ASSEMBLY/2.2.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
          xsi:schemaLocation="http://maven.apache.org/ASSEMBLY/2.2.0 https://maven.apache.org/xsd/assembly-2.2.0.xsd">
  <!-- deploy/target/walnut-<version>.tar.gz: the distribution directory and the Maven repository in one top folder. -->
  <id>archive</id>
  <formats>
    <format>tar.gz</format>
  </formats>
  <includeBaseDirectory>true</includeBaseDirectory>
  <fileSets>
    <fileSet>
      <directory>${checkout}/deploy/target/walnut-${project.version}</directory>
      <outputDirectory>/</outputDirectory>
      <excludes>
        <!-- The AOT cache fits only the JDK that made it. -->
        <exclude>lib/walnut.aot*</exclude>
      </excludes>
    </fileSet>
    <fileSet>
      <directory>${project.build.directory}/maven-repository</directory>
      <outputDirectory>maven-repository</outputDirectory>
    </fileSet>
    <!-- The command 'chaos', without the libraries of its backend for containers, which needs a checkout. -->
    <fileSet>
      <directory>${checkout}/chaos-tests/target</directory>
      <outputDirectory>lib</outputDirectory>
      <includes>
        <include>walnut-chaos-tests-${project.version}.jar</include>
      </includes>
    </fileSet>
  </fileSets>
</assembly>
