package io.walnut.spring;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import io.walnut.chaos.sim.SimCluster;
import io.walnut.chaos.sim.WalnutCluster;
import io.walnut.client.Record;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.aopalliance.intercept.MethodInterceptor;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.beans.factory.FactoryBean;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.annotation.Scope;
import org.springframework.context.annotation.ScopedProxyMode;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;

/** The method of each kind of bean and proxy gets its record with the right type, or keeps the application from starting. */
@Tag("full")
@WalnutCluster(nodes = 1)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class BeanKindsTest {
    private static final BlockingQueue<Object> RECEIVED = new LinkedBlockingQueue<>();

    private final SimCluster cluster;

    record Order(String id) {}

    record Envelope<T>(T data) {}

    BeanKindsTest(SimCluster cluster) {
        this.cluster = cluster;
    }

    static Stream<Arguments> running() {
        return Stream.of(
                        Plain.class,
                        Twins.class,
                        Inherited.class,
                        InheritedList.class,
                        ClassProxy.class,
                        InterfaceProxy.class,
                        ScopedProxy.class,
                        LazyClass.class,
                        LazyInterface.class,
                        Factory.class,
                        InertAsync.class,
                        BesideAsync.class,
                        RawReceived.class,
                        FinalWithoutProxy.class)
                .map(Arguments::of);
    }

    static Stream<Arguments> refused() {
        return Stream.of(
                arguments(AsyncMethod.class, "AsyncMethod.take is @Async"),
                arguments(AsyncClass.class, "AsyncClass.take is @Async"),
                arguments(AsyncByAnotherName.class, "AsyncByAnotherName.take is @Async"),
                arguments(FinalWithProxy.class, "FinalWithoutProxy.take is final"),
                arguments(Prototype.class, "the scope 'prototype'"),
                arguments(OfRequest.class, "the scope 'request'"),
                arguments(Rivals.class, "each record would reach only one of them"),
                arguments(Raw.class, "the unknown type T"));
    }

    @ParameterizedTest
    @MethodSource("running")
    void theMethodGetsItsRecord(Class<?> kind) throws InterruptedException {
        RECEIVED.clear();
        cluster.client().createLog(kind.getSimpleName());
        cluster.client().append(kind.getSimpleName(), Record.of("{\"data\":{\"id\":\"a\"}}".getBytes(UTF_8)));
        try (var application = start(kind)) {
            application.getBeansOfType(Marker.class);
            assertThat(RECEIVED.poll(60, TimeUnit.SECONDS)).isEqualTo(new Order("a"));
        }
        assertThat(RECEIVED).isEmpty();
    }

    @ParameterizedTest
    @MethodSource("refused")
    void theApplicationDoesNotStart(Class<?> kind, String reason) {
        assertThatThrownBy(() -> start(kind).close()).hasStackTraceContaining(reason);
    }

    @ImportAutoConfiguration({WalnutAutoConfiguration.class, WalnutHandlersAutoConfiguration.class})
    static class Starter {}

    private ConfigurableApplicationContext start(Class<?> kind) {
        return new SpringApplicationBuilder(Starter.class, kind)
                .web(WebApplicationType.NONE)
                .run(
                        "--walnut.endpoints=" + cluster.endpoints(),
                        "--log=" + kind.getSimpleName(),
                        "--spring.main.banner-mode=off");
    }

    private static <T> T proxy(Object target, Class<T> type) {
        var factory = new ProxyFactory(target);
        factory.setProxyTargetClass(!type.isInterface());
        factory.addAdvice((MethodInterceptor) call -> call.proceed());
        return type.cast(factory.getProxy());
    }

    interface Marker {}

    interface Taker {
        void take(Envelope<Order> envelope);
    }

    static class Plain implements Marker, Taker {
        /** Null in a proxy. */
        private final BlockingQueue<Object> received = RECEIVED;

        @Override
        @WalnutWorker(log = "${log}", group = "g")
        public void take(Envelope<Order> envelope) {
            received.add(envelope.data());
        }
    }

    static class Twins {
        @Bean
        Plain first() {
            return new Plain();
        }

        @Bean
        Plain second() {
            return new Plain();
        }
    }

    static class Generic<T> {
        @WalnutQueue(log = "${log}", queue = "q")
        void take(Envelope<T> envelope) {
            RECEIVED.add(envelope.data());
        }
    }

    static class Inherited extends Generic<Order> {}

    static class Raw {
        @Bean
        Generic<Order> generic() {
            return new Generic<>();
        }
    }

    abstract static class GenericList<T> {
        @WalnutWorker(log = "${log}", group = "g")
        void take(List<Received<T>> records) {
            records.forEach(record -> RECEIVED.add(unwrap(Objects.requireNonNull(record.value()))));
        }

        abstract Object unwrap(T value);
    }

    static class InheritedList extends GenericList<Envelope<Order>> {
        @Override
        Object unwrap(Envelope<Order> value) {
            return value.data();
        }
    }

    static class ClassProxy {
        @Bean
        Plain plain() {
            return proxy(new Plain(), Plain.class);
        }
    }

    static class InterfaceProxy {
        @Bean
        Taker plain() {
            return proxy(new Plain(), Taker.class);
        }
    }

    static class ScopedProxy {
        @Bean
        @Scope(value = "prototype", proxyMode = ScopedProxyMode.TARGET_CLASS)
        Plain plain() {
            return new Plain();
        }
    }

    static class OfRequest {
        @Bean
        @Scope(value = "request", proxyMode = ScopedProxyMode.TARGET_CLASS)
        Plain plain() {
            return new Plain();
        }
    }

    static class Prototype {
        @Bean
        @Scope("prototype")
        Plain plain() {
            return new Plain();
        }
    }

    static class LazyClass {
        @Bean
        @Lazy
        Inherited inherited() {
            return new Inherited();
        }
    }

    static class LazyInterface {
        @Bean
        @Lazy
        Marker plain() {
            return new Plain();
        }
    }

    static class Factory implements FactoryBean<Plain> {
        @Override
        public Plain getObject() {
            return new Plain();
        }

        @Override
        public Class<?> getObjectType() {
            return Plain.class;
        }
    }

    static class InertAsync {
        @Async
        @WalnutQueue(log = "${log}", queue = "q")
        public void take(Envelope<Order> envelope) {
            RECEIVED.add(envelope.data());
        }
    }

    @EnableAsync
    static class AsyncMethod extends InertAsync {}

    @Async
    @EnableAsync
    static class AsyncClass {
        @WalnutWorker(log = "${log}", group = "g")
        public void take(String text) {}
    }

    @Retention(RetentionPolicy.RUNTIME)
    @interface Background {}

    @EnableAsync(annotation = Background.class)
    static class AsyncByAnotherName {
        @Background
        @WalnutWorker(log = "${log}", group = "g")
        public void take(String text) {}
    }

    @EnableAsync(proxyTargetClass = true)
    static class BesideAsync extends Plain {
        @Async
        public void other() {}
    }

    static class RawReceived {
        @SuppressWarnings("rawtypes")
        @WalnutWorker(log = "${log}", group = "g")
        void take(Received record) {
            RECEIVED.add(new Order(String.valueOf(record.value()).replace("{data={id=a}}", "a")));
        }
    }

    static class FinalWithoutProxy {
        @WalnutQueue(log = "${log}", queue = "q")
        public final void take(Envelope<Order> envelope) {
            RECEIVED.add(envelope.data());
        }
    }

    static class FinalWithProxy {
        @Bean
        FinalWithoutProxy bean() {
            return proxy(new FinalWithoutProxy(), FinalWithoutProxy.class);
        }
    }

    @Import(Plain.class)
    static class Rivals {
        @WalnutWorker(log = "${log}", group = "g")
        void take(String text) {}
    }
}
