<configuration>
  <!--
    A client on Java 17 finds this file too if it has the whole lib directory of the distribution on its class path. It cannot load
    the classes of a node, so the appenders depend on the version of Java. java.lang.IO was added in Java 25.
  -->
  <define name="isJava25" class="ch.qos.logback.core.property.ResourceExistsPropertyDefiner">
    <resource>java/lang/IO.class</resource>
  </define>
  <include resource="io/walnut/cli/logging/appenders-java25-${isJava25}.xml"/>
  <!-- One line per state change. Ratis and Netty log far more than operators need; WALNUT_RAFT_LOG_LEVEL shows more of Ratis. -->
  <logger name="io.walnut" level="${WALNUT_LOG_LEVEL:-INFO}"/>
  <!-- A change of level is logged even if the new level would hide it. -->
  <logger name="io.walnut.cli.logging.LogLevels" level="INFO"/>
  <!-- The client's lines about connections and leaders would mix with the output of commands. -->
  <logger name="io.walnut.client" level="${WALNUT_LOG_LEVEL:-WARN}"/>
  <logger name="org.apache.ratis" level="${WALNUT_RAFT_LOG_LEVEL:-ERROR}"/>
  <!-- The command reports a failed start in one line, so this stack trace is not needed. -->
  <logger name="org.apache.ratis.util.LifeCycle" level="${WALNUT_RAFT_LOG_LEVEL:-OFF}"/>
  <!-- At INFO, it logs several lines for each member in each rebalance. -->
  <logger name="org.apache.kafka.coordinator" level="${WALNUT_KAFKA_LOG_LEVEL:-WARN}"/>
  <!-- It reports clients that hang up, with a stack trace for each. -->
  <logger name="io.grpc.netty.shaded.io.grpc.netty.NettyServerHandler" level="ERROR"/>
  <!-- And this one each malformed message, which anyone can send without credentials. -->
  <logger name="io.grpc.netty.shaded.io.grpc.netty.NettyServerStream" level="ERROR"/>
  <!-- ReportingExporter says the same without a stack trace every few seconds. -->
  <logger name="io.opentelemetry.exporter.otlp.internal.HttpExporter" level="OFF"/>
</configuration>
