<included>
  <appender name="stderr" class="ch.qos.logback.core.ConsoleAppender">
    <target>System.err</target>
    <encoder class="ch.qos.logback.core.encoder.LayoutWrappingEncoder">
      <layout class="io.walnut.cli.logging.LogLine">
        <format>${WALNUT_LOG_FORMAT:-text}</format>
      </layout>
    </encoder>
  </appender>
  <appender name="recent" class="io.walnut.cli.logging.RecentLines"/>
  <root level="WARN">
    <appender-ref ref="recent"/>
    <appender-ref ref="stderr"/>
  </root>
</included>
