<component xmlns="http://maven.apache.org/ASSEMBLY-COMPONENT/2.2.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
           xsi:schemaLocation="http://maven.apache.org/ASSEMBLY-COMPONENT/2.2.0 https://maven.apache.org/xsd/component-2.2.0.xsd">
  <!-- The docs, the chart, the .proto files and the examples keep their paths, so that the links and commands in the docs work. -->
  <fileSets>
    <fileSet>
      <directory>src/distribution</directory>
      <outputDirectory>/</outputDirectory>
      <excludes>
        <exclude>bin/**</exclude>
      </excludes>
    </fileSet>
    <fileSet>
      <directory>src/distribution/bin</directory>
      <outputDirectory>bin</outputDirectory>
      <fileMode>0755</fileMode>
    </fileSet>
    <fileSet>
      <directory>${project.basedir}/..</directory>
      <outputDirectory>/</outputDirectory>
      <includes>
        <include>LICENSE</include>
        <include>CHANGELOG.md</include>
        <include>SECURITY.md</include>
        <include>docs/**</include>
        <include>chaos-tests/kafka-clients/README.md</include>
        <include>deploy/helm/walnut/**</include>
        <include>client/src/main/proto/**</include>
        <include>client/examples/**</include>
        <include>raft-node/src/main/resources/io/walnut/node/rest/openapi.yaml</include>
      </includes>
      <!-- What running the examples leaves behind. -->
      <excludes>
        <exclude>client/examples/node/node_modules/**</exclude>
        <exclude>client/examples/python/walnut/**</exclude>
        <exclude>client/examples/*/walnut-local/**</exclude>
        <exclude>client/examples/*/store/**</exclude>
        <exclude>client/examples/orders/target/**</exclude>
      </excludes>
    </fileSet>
    <fileSet>
      <directory>${project.build.directory}</directory>
      <outputDirectory>/</outputDirectory>
      <includes>
        <include>share/**</include>
      </includes>
    </fileSet>
  </fileSets>
  <dependencySets>
    <dependencySet>
      <outputDirectory>lib</outputDirectory>
      <useProjectArtifact>false</useProjectArtifact>
      <scope>runtime</scope>
      <!-- ModiTect leaves a jar that only its owner can read. -->
      <fileMode>0644</fileMode>
    </dependencySet>
  </dependencySets>
</component>
