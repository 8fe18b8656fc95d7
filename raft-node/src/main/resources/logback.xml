<configuration>
  <appender name="stderr" class="ch.qos.logback.core.ConsoleAppender">
    <target>System.err</target>
    <encoder class="ch.qos.logback.core.encoder.LayoutWrappingEncoder">
      <layout class="io.walnut.node.logging.LogLine">
        <format>${WALNUT_LOG_FORMAT:-text}</format>
      </layout>
    </encoder>
  </appender>
  <appender name="recent" class="io.walnut.node.logging.RecentLines"/>
  <!-- One line per state change. Ratis and netty tell far more than an operator wants; WALNUT_RAFT_LOG_LEVEL brings it back. -->
  <logger name="io.walnut" level="${WALNUT_LOG_LEVEL:-INFO}"/>
  <!-- A change of level is logged even if the new level would hide it. -->
  <logger name="io.walnut.node.logging.LogLevels" level="INFO"/>
  <!-- In a service its connections and leaders are worth a line; on a terminal they would stand between the answers. -->
  <logger name="io.walnut.client" level="${WALNUT_LOG_LEVEL:-WARN}"/>
  <logger name="org.apache.ratis" level="${WALNUT_RAFT_LOG_LEVEL:-ERROR}"/>
  <!-- A start that fails is told in one line by whoever started the node, not by a trace before it. -->
  <logger name="org.apache.ratis.util.LifeCycle" level="${WALNUT_RAFT_LOG_LEVEL:-OFF}"/>
  <!-- It reports clients that hang up, with a stack trace for each. -->
  <logger name="io.grpc.netty.shaded.io.grpc.netty.NettyServerHandler" level="ERROR"/>
  <!-- And this one each malformed message, which any stranger can send. -->
  <logger name="io.grpc.netty.shaded.io.grpc.netty.NettyServerStream" level="ERROR"/>
  <!-- ReportingExporter says the same without a stack trace every few seconds. -->
  <logger name="io.opentelemetry.exporter.otlp.internal.HttpExporter" level="OFF"/>
  <root level="WARN">
    <appender-ref ref="recent"/>
    <appender-ref ref="stderr"/>
  </root>
</configuration>
