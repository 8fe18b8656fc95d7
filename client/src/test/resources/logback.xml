<configuration>
  <!-- Not logback-test.xml: the tests of the command line see this directory and the engine's file of that name. -->
  <appender name="console" class="ch.qos.logback.core.ConsoleAppender">
    <encoder>
      <pattern>%d{HH:mm:ss.SSS} %-5level [%thread] %logger{20} %msg%n%ex{short}</pattern>
    </encoder>
  </appender>
  <root level="${root.level:-INFO}">
    <appender-ref ref="console"/>
  </root>
</configuration>
