<configuration>
  <!-- raft-node's tests have this file through the test jar. Ratis tells its whole life at INFO; -Dratis.level=INFO brings it back. -->
  <appender name="console" class="ch.qos.logback.core.ConsoleAppender">
    <encoder>
      <pattern>%d{HH:mm:ss.SSS} %-5level [%thread] %logger{20} %msg%n%ex{short}</pattern>
    </encoder>
  </appender>
  <logger name="org.apache.ratis" level="${ratis.level:-ERROR}"/>
  <logger name="org.apache.kafka" level="${kafka.level:-WARN}"/>
  <root level="${root.level:-INFO}">
    <appender-ref ref="console"/>
  </root>
</configuration>
