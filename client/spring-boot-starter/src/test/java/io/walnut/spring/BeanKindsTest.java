package io.walnut.spring;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import com.fasterxml.jackson.annotation.JsonFormat;
import io.walnut.chaos.sim.SimCluster;
import io.walnut.chaos.sim.WalnutCluster;
import io.walnut.client.LogAppend;
import io.walnut.client.LogSettings;
import io.walnut.client.Record;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.aopalliance.intercept.MethodInterceptor;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.LoggerFactory;
import org.springframework.aop.Advisor;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.aop.framework.ProxyFactoryBean;
import org.springframework.aop.framework.autoproxy.DefaultAdvisorAutoProxyCreator;
import org.springframework.aop.support.NameMatchMethodPointcutAdvisor;
import org.springframework.aop.target.LazyInitTargetSource;
import org.springframework.aop.target.SingletonTargetSource;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.FactoryBean;
import org.springframework.beans.factory.ObjectFactory;
import org.springframework.beans.factory.annotation.Lookup;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.support.BeanDefinitionRegistryPostProcessor;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.boot.LazyInitializationBeanFactoryPostProcessor;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.AutoConfigurationPackage;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.annotation.Scope;
import org.springframework.context.annotation.ScopedProxyMode;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.context.support.SimpleThreadScope;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;

/** The method of each kind of bean and proxy gets its record with the right type, or keeps the application from starting. */
@Tag("full")
@WalnutCluster(nodes = 1)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class BeanKindsTest {
    private static final BlockingQueue<Object> RECEIVED = new LinkedBlockingQueue<>();

    private static final MethodInterceptor REPORT = call -> {
        RECEIVED.add(((Envelope<?>) Objects.requireNonNull(call.getArguments()[0])).data());
        return call.proceed();
    };

    private final SimCluster cluster;

    record Order(String id) {}

    record Envelope<T>(T data) {}

    BeanKindsTest(SimCluster cluster) {
        this.cluster = cluster;
    }

    static Stream<Arguments> running() {
        return Stream.of(
                        // Methods
                        Plain.class,
                        PrivateMethod.class,
                        StaticMethod.class,
                        FinalWithoutProxy.class,
                        DefaultMethod.class,
                        BridgeMethod.class,
                        InertAsync.class,
                        BesideAsync.class,
                        // Types
                        Inherited.class,
                        InheritedList.class,
                        InheritedThroughBridge.class,
                        Lambda.class,
                        RawReceived.class,
                        DeclaredArgument.class,
                        DeclaredBoundedArgument.class,
                        ArgumentOfInterface.class,
                        ArgumentOfProduct.class,
                        OpenArgument.class,
                        SelfBounded.class,
                        BoundOfWildcard.class,
                        GenericArray.class,
                        // Proxies and wrappers
                        ClassProxy.class,
                        InterfaceProxy.class,
                        GenericInterfaceProxy.class,
                        PackagePrivateWithProxy.class,
                        AutoProxy.class,
                        ProxyBesideTarget.class,
                        ProxyOfLazyTarget.class,
                        ProxyOfInnerBean.class,
                        Wrapped.class,
                        WrappedWithAnnotation.class,
                        // Scopes
                        ScopedProxy.class,
                        ScopedInterfaceProxy.class,
                        CustomScope.class,
                        // Ways to define a bean
                        LazyClass.class,
                        LazyInterface.class,
                        LazyApplication.class,
                        Factory.class,
                        FactoryOfInterface.class,
                        LazyFactory.class,
                        FactoryItself.class,
                        WithLookup.class,
                        FullConfiguration.class,
                        RegisteredSingleton.class,
                        FromSupplier.class,
                        TwoNames.class)
                .map(Arguments::of);
    }

    static Stream<Arguments> refused() {
        return Stream.of(
                arguments(AsyncMethod.class, "AsyncMethod.take is @Async"),
                arguments(AsyncClass.class, "AsyncClass.take is @Async"),
                arguments(AsyncByAnotherName.class, "AsyncByAnotherName.take is @Async"),
                arguments(AsyncBehindScope.class, "InBackground.take is @Async"),
                arguments(ReturnsFuture.class, "ReturnsFuture.take returns java.util.concurrent.Future"),
                arguments(ReturnsStage.class, "ReturnsStage.take returns java.util.concurrent.CompletionStage"),
                arguments(ReturnsPublisher.class, "ReturnsPublisher.take returns java.util.concurrent.Flow$Publisher"),
                arguments(FinalWithProxy.class, "FinalWithoutProxy.take is final"),
                arguments(FinalBehindTwoProxies.class, "FinalTaker.take is final"),
                arguments(PrivateWithProxy.class, "PrivateMethod.take is final or not visible"),
                arguments(NotInInterface.class, "Plain.take cannot be called"),
                arguments(WrappedWithoutMethod.class, "Plain.take cannot be called"),
                arguments(Prototype.class, "the scope 'prototype'"),
                arguments(PrototypeOfInterface.class, "the scope 'prototype'"),
                arguments(OfRequest.class, "the scope 'request'"),
                arguments(LazyTwins.class, "both read"),
                arguments(InactiveScope.class, "the scope 'step' that is not active"),
                arguments(InnerBean.class, "which is an inner bean"),
                arguments(Rivals.class, "each record would reach only one of them"),
                arguments(Twins.class, "Plain.take of the bean 'first' and Plain.take of the bean 'second' both read"));
    }

    @ParameterizedTest
    @MethodSource("running")
    void theMethodGetsItsRecord(Class<?> kind) throws InterruptedException {
        append(kind.getSimpleName());
        assertReceives(1, start(kind));
    }

    @ParameterizedTest
    @MethodSource("refused")
    void theApplicationDoesNotStart(Class<?> kind, String reason) {
        assertThatThrownBy(() -> start(kind).close()).hasStackTraceContaining(reason);
    }

    @ParameterizedTest
    @ValueSource(classes = {FromGenericFactory.class, FromBoundedFactory.class})
    void aTypeThatAGenericFactoryLeavesOpenGetsAWarning(Class<?> factory) {
        var logger = (Logger) LoggerFactory.getLogger(HandlerMethod.class);
        var warnings = new ListAppender<ILoggingEvent>();
        warnings.start();
        append(factory.getSimpleName());
        try {
            // Spring Boot resets the loggers before it calls the initializers.
            application(factory.getSimpleName(), factory, Starter.class)
                    .initializers(context -> logger.addAppender(warnings))
                    .run()
                    .close();
        } finally {
            logger.detachAppender(warnings);
        }
        assertThat(warnings.list)
                .anyMatch(event -> event.getFormattedMessage().matches(".*the bean leaves \\[[ET]] open.*"));
    }

    @Test
    void aBeanThatIsDefinedAfterTheStartRunsOnceItExists() throws InterruptedException {
        append("late");
        try (var application =
                (GenericApplicationContext) application("late", Starter.class).run()) {
            application.registerBean(Marker.class, Plain::new);
            application.getBean(Marker.class);
            assertReceives(1, application);
        }
    }

    @Test
    void lazyBeansWithoutHandlersStayLazy() {
        try (var application = start(Idle.class)) {
            assertThat(application.getBeanFactory().getSingletonNames())
                    .doesNotContain("other", "otherArgument", "factory");
        }
    }

    @Test
    void aBeanThatMayHideAHandlerAndCannotBeCreatedDoesNotStopTheApplication() {
        try (var application = start(OfRequestWithInterface.class)) {
            assertThat(application.getBean(Handlers.class).isRunning()).isTrue();
        }
    }

    @Test
    void aContextWithoutTheStarterCannotHaveHandlersOfItsOwn() {
        String reason = "which runs no handlers";
        try (var parent = application("contexts", Starter.class, Plain.class).run()) {
            application("contexts", Plain.class).parent(parent).run().close();
            assertThatThrownBy(() ->
                            application("child", Inherited.class).parent(parent).run())
                    .hasStackTraceContaining(reason);
        }
        try (var parent = application("parent", Plain.class).run()) {
            assertThatThrownBy(() ->
                            application("parent", Starter.class).parent(parent).run())
                    .hasStackTraceContaining(reason);
        }
    }

    @Test
    void aChildContextWithTheStarterRunsItsHandlers() throws InterruptedException {
        append("child");
        try (var parent = application("child", Starter.class).run()) {
            assertReceives(
                    1,
                    application("child", Starter.class, Plain.class)
                            .parent(parent)
                            .run());
        }
    }

    @Test
    void aTopicAndItsPartitionCannotShareAGroup() {
        cluster.client().partitioned("topic").create(2, LogSettings.KEEP_ALL);
        assertThatThrownBy(() -> application("topic", Starter.class, Numbered.class)
                        .run()
                        .close())
                .hasStackTraceContaining("both read 'topic/1' as 'g'");
    }

    @Test
    void theHealthCheckReportsAnOverlapWithATopicThatIsCreatedLater() {
        try (var application =
                application("later", Starter.class, Numbered.class).run()) {
            cluster.client().partitioned("later").create(2, LogSettings.KEEP_ALL);
            await().atMost(Duration.ofSeconds(60))
                    .untilAsserted(() -> assertThat(application
                                    .getBean(Handlers.class)
                                    .problems()
                                    .toString())
                            .contains("both read 'later/1' as 'g'"));
        }
    }

    @Test
    void twoLogsWithTheNamesOfATopicAndAPartitionCanShareAGroup() throws InterruptedException {
        append("plain");
        append("plain/1");
        assertReceives(2, application("plain", Starter.class, Numbered.class).run());
    }

    @ImportAutoConfiguration({WalnutAutoConfiguration.class, WalnutHandlersAutoConfiguration.class})
    static class Starter {}

    private ConfigurableApplicationContext start(Class<?> kind) {
        return application(kind.getSimpleName(), Starter.class, kind).run();
    }

    private SpringApplicationBuilder application(String log, Class<?>... sources) {
        return new SpringApplicationBuilder(sources)
                .web(WebApplicationType.NONE)
                .properties("walnut.endpoints=" + cluster.endpoints(), "log=" + log, "spring.main.banner-mode=off");
    }

    private void append(String log) {
        cluster.client().createLog(log);
        cluster.client().append(log, Record.of("{\"data\":{\"id\":\"a\"}}".getBytes(UTF_8)));
    }

    /** Closes the application. */
    private static void assertReceives(int records, ConfigurableApplicationContext application)
            throws InterruptedException {
        try (application) {
            for (int i = 0; i < records; i++) {
                assertThat(RECEIVED.poll(60, TimeUnit.SECONDS)).isEqualTo(new Order("a"));
            }
        }
        assertThat(RECEIVED).isEmpty();
    }

    @BeforeEach
    void forgetRecords() {
        RECEIVED.clear();
    }

    private static BeanPostProcessor wrapping(Function<Plain, Object> wrapper) {
        return new BeanPostProcessor() {
            @Override
            public Object postProcessAfterInitialization(Object bean, String name) {
                return bean instanceof Plain plain ? wrapper.apply(plain) : bean;
            }
        };
    }

    private static BeanDefinitionRegistryPostProcessor withInnerBean(Class<?> outer, String property) {
        var definition = new RootBeanDefinition(outer);
        definition.getPropertyValues().add(property, new RootBeanDefinition(Inherited.class));
        return registry -> registry.registerBeanDefinition("outer", definition);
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

    static class LazyTwins extends LazyInterface {
        @Bean
        @Lazy
        Marker second() {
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

    abstract static class PackagePrivate<T> {
        @WalnutQueue(log = "${log}", queue = "q")
        public void take(Envelope<T> envelope) {
            RECEIVED.add(envelope.data());
        }
    }

    public static class InheritedThroughBridge extends PackagePrivate<Order> {}

    static class FromGenericFactory {
        @Bean
        <E> Lambda.Annotated<?> function() {
            return new Lambda.Annotated<E>() {
                @Override
                public void take(Envelope<E> envelope) {}
            };
        }
    }

    static class FromBoundedFactory {
        @Bean
        <E extends Number> Lambda.Annotated<E> function() {
            return envelope -> {};
        }
    }

    static class Lambda {
        interface Annotated<T> {
            @WalnutQueue(log = "${log}", queue = "q")
            void take(Envelope<T> envelope);
        }

        @Bean
        Annotated<Order> annotated() {
            return envelope -> RECEIVED.add(envelope.data());
        }
    }

    static class DeclaredArgument {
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

    static class PrivateMethod {
        @WalnutWorker(log = "${log}", group = "g")
        @SuppressWarnings("UnusedMethod")
        private void take(Envelope<Order> envelope) {
            RECEIVED.add(envelope.data());
        }
    }

    static class PrivateWithProxy {
        @Bean
        PrivateMethod plain() {
            return proxy(new PrivateMethod(), PrivateMethod.class);
        }
    }

    static class PackagePrivateWithProxy {
        @Bean
        Inherited plain() {
            return proxy(new Inherited(), Inherited.class);
        }
    }

    static class StaticMethod {
        @WalnutWorker(log = "${log}", group = "g")
        static void take(Envelope<Order> envelope) {
            RECEIVED.add(envelope.data());
        }
    }

    interface WithDefault<T> {
        @WalnutWorker(log = "${log}", group = "g")
        default void take(Envelope<T> envelope) {
            RECEIVED.add(envelope.data());
        }
    }

    static class DefaultMethod implements WithDefault<Order> {}

    static class BridgeMethod implements Consumer<Envelope<Order>> {
        @WalnutWorker(log = "${log}", group = "g")
        @Override
        public void accept(Envelope<Order> envelope) {
            RECEIVED.add(envelope.data());
        }
    }

    static class GenericInterfaceProxy {
        @Bean
        Consumer<?> plain() {
            return proxy(new BridgeMethod(), Consumer.class);
        }
    }

    static class ReturnsFuture {
        @WalnutWorker(log = "${log}", group = "g")
        Future<LogAppend> take(String text) {
            throw new AssertionError();
        }
    }

    static class ReturnsStage {
        @WalnutWorker(log = "${log}", group = "g")
        CompletionStage<Void> take(String text) {
            throw new AssertionError();
        }
    }

    static class ReturnsPublisher {
        @WalnutWorker(log = "${log}", group = "g")
        Flow.Publisher<LogAppend> take(String text) {
            throw new AssertionError();
        }
    }

    interface Event {
        Order data();
    }

    record OrderEvent(Order data) implements Event {}

    static class Bounded<T extends Event> {
        @WalnutWorker(log = "${log}", group = "g")
        void take(T event) {
            RECEIVED.add(event.data());
        }
    }

    static class DeclaredBoundedArgument {
        @Bean
        Bounded<OrderEvent> plain() {
            return new Bounded<>();
        }
    }

    static class GenericConsumer<T> implements Consumer<Envelope<T>> {
        @WalnutWorker(log = "${log}", group = "g")
        @Override
        public void accept(Envelope<T> envelope) {
            RECEIVED.add(envelope.data());
        }
    }

    static class ArgumentOfInterface {
        @Bean
        @Lazy
        Consumer<Envelope<Order>> plain() {
            return new GenericConsumer<>();
        }
    }

    record Supplying<T>(Class<?> type, Supplier<T> product) implements FactoryBean<T> {
        @Override
        public T getObject() {
            return product.get();
        }

        @Override
        public Class<?> getObjectType() {
            return type;
        }
    }

    static class ArgumentOfProduct {
        @Bean
        Supplying<Generic<Order>> plain() {
            return new Supplying<>(Generic.class, Generic::new);
        }
    }

    static class FactoryOfInterface {
        @Bean
        FactoryBean<Marker> plain() {
            return new Supplying<>(Marker.class, Plain::new);
        }
    }

    static class LazyFactory {
        @Bean
        @Lazy
        FactoryBean<?> plain() {
            return new Supplying<>(Marker.class, Plain::new);
        }
    }

    static class FactoryItself extends Inherited implements FactoryBean<String> {
        @Override
        public String getObject() {
            return "product";
        }

        @Override
        public Class<?> getObjectType() {
            return String.class;
        }
    }

    static class OpenArgument<T> {
        @WalnutWorker(log = "${log}", group = "g")
        void take(Envelope<T> envelope) {
            RECEIVED.add(new Order(String.valueOf(((Map<?, ?>) envelope.data()).get("id"))));
        }
    }

    record Id<T extends Comparable<T>>(T id) {}

    record Node<N extends Node<N, T>, T extends Comparable<T>>(
            Id<T> data, @Nullable N next) {}

    static class SelfBounded<N extends Node<N, T>, T extends Comparable<T>> {
        @WalnutWorker(log = "${log}", group = "g")
        void take(N node) {
            RECEIVED.add(new Order(node.data().id().toString()));
        }
    }

    record Narrow<T extends Order>(T data) {}

    static class BoundOfWildcard {
        @WalnutWorker(log = "${log}", group = "g")
        void take(Narrow<?> envelope) {
            RECEIVED.add(envelope.data());
        }
    }

    record Lenient<T>(
            @JsonFormat(with = JsonFormat.Feature.ACCEPT_SINGLE_VALUE_AS_ARRAY)
            T data) {}

    static class GenericArray {
        @WalnutWorker(log = "${log}", group = "g")
        void take(Lenient<Id<String>[]> envelope) {
            RECEIVED.add(new Order(envelope.data()[0].id()));
        }
    }

    /** Has advice as {@code @Transactional} adds it. */
    @Import({DefaultAdvisorAutoProxyCreator.class, Silent.class})
    static class AutoProxy {
        @Bean
        static Advisor advisor() {
            var advisor = new NameMatchMethodPointcutAdvisor(REPORT);
            advisor.setMappedName("take");
            return advisor;
        }
    }

    /** Its record counts as received only if the call has passed {@link #REPORT}. */
    static class Silent implements Taker {
        @WalnutWorker(log = "${log}", group = "g")
        @Override
        public void take(Envelope<Order> envelope) {}
    }

    @Import(Silent.class)
    static class ProxyBesideTarget {
        @Bean
        Taker proxy(Silent target) {
            var factory = new ProxyFactory(target);
            factory.addAdvice(REPORT);
            return (Taker) factory.getProxy();
        }
    }

    static class ProxyOfLazyTarget extends LazyClass {
        @Bean
        Object proxy(BeanFactory beans) {
            var source = new LazyInitTargetSource();
            source.setTargetBeanName("inherited");
            source.setBeanFactory(beans);
            return ProxyFactory.getProxy(source);
        }
    }

    static class ProxyOfInnerBean {
        @Bean
        static BeanDefinitionRegistryPostProcessor definitions() {
            return withInnerBean(ProxyFactoryBean.class, "target");
        }
    }

    static class InnerBean {
        @Bean
        static BeanDefinitionRegistryPostProcessor definitions() {
            return withInnerBean(AtomicReference.class, "plain");
        }
    }

    record Wrapper(Taker target) implements Taker {
        @Override
        public void take(Envelope<Order> envelope) {
            target.take(envelope);
        }
    }

    @Import(Plain.class)
    static class Wrapped {
        @Bean
        static BeanPostProcessor wrapper() {
            return wrapping(Wrapper::new);
        }
    }

    interface AnnotatedTaker {
        @WalnutWorker(log = "${log}", group = "g")
        void take(Envelope<Order> envelope);
    }

    @Import(Plain.class)
    static class WrappedWithAnnotation {
        @Bean
        static BeanPostProcessor wrapper() {
            return wrapping(plain -> (AnnotatedTaker) plain::take);
        }
    }

    @Import(Plain.class)
    static class WrappedWithoutMethod {
        @Bean
        static BeanPostProcessor wrapper() {
            return wrapping(plain -> new Marker() {});
        }
    }

    static class NotInInterface {
        @Bean
        Marker plain() {
            return ProxyFactory.getProxy(Marker.class, new SingletonTargetSource(new Plain()));
        }
    }

    static class FinalTaker implements Taker {
        @WalnutWorker(log = "${log}", group = "g")
        @Override
        public final void take(Envelope<Order> envelope) {}
    }

    static class FinalBehindTwoProxies {
        @Bean
        Taker plain() {
            return ProxyFactory.getProxy(
                    Taker.class, new SingletonTargetSource(proxy(new FinalTaker(), FinalTaker.class)));
        }
    }

    static class ScopedInterfaceProxy {
        @Bean
        @Scope(value = "prototype", proxyMode = ScopedProxyMode.INTERFACES)
        Taker plain() {
            return new Plain();
        }
    }

    static class PrototypeOfInterface {
        @Bean
        @Scope("prototype")
        Taker plain() {
            return new Plain();
        }
    }

    static class OfRequestWithInterface {
        @Bean
        @Scope(value = "request", proxyMode = ScopedProxyMode.INTERFACES)
        Taker plain() {
            return new Plain();
        }
    }

    static class CustomScope {
        @Bean
        @Scope(value = "refresh", proxyMode = ScopedProxyMode.INTERFACES)
        Taker plain() {
            return new Plain();
        }

        @Bean
        static BeanFactoryPostProcessor scope() {
            return beans -> beans.registerScope("refresh", new SimpleThreadScope());
        }
    }

    static class InactiveScope {
        @Bean
        @Scope(value = "step", proxyMode = ScopedProxyMode.TARGET_CLASS)
        Plain plain() {
            return new Plain();
        }

        @Bean
        static BeanFactoryPostProcessor scope() {
            return beans -> beans.registerScope("step", new SimpleThreadScope() {
                @Override
                public Object get(String name, ObjectFactory<?> factory) {
                    throw new IllegalStateException("no step is running");
                }
            });
        }
    }

    static class InBackground {
        @WalnutWorker(log = "${log}", group = "g")
        @Background
        public void take(String text) {}
    }

    @EnableAsync(annotation = Background.class)
    static class AsyncBehindScope {
        @Bean
        @Scope(value = "prototype", proxyMode = ScopedProxyMode.TARGET_CLASS)
        InBackground plain() {
            return new InBackground();
        }
    }

    /** Has the post-processor that {@code spring.main.lazy-initialization} adds. */
    @AutoConfigurationPackage
    @Import(LazyInitializationBeanFactoryPostProcessor.class)
    static class LazyApplication {
        @Bean
        Marker plain() {
            return new Plain();
        }
    }

    static class Idle {
        @Bean
        @Lazy
        Runnable other() {
            return () -> {};
        }

        @Bean
        @Lazy
        Consumer<String> otherArgument() {
            return text -> {};
        }

        @Bean
        @Lazy
        FactoryBean<Runnable> factory() {
            return new Supplying<>(Runnable.class, () -> () -> {});
        }
    }

    abstract static class WithLookup {
        @Lookup
        abstract WalnutTemplate template();

        @WalnutWorker(log = "${log}", group = "g")
        void take(Envelope<Order> envelope) {
            Objects.requireNonNull(template());
            RECEIVED.add(envelope.data());
        }
    }

    @Configuration
    static class FullConfiguration extends Inherited {}

    static class FromSupplier {
        @Bean
        static BeanDefinitionRegistryPostProcessor definitions() {
            var definition = new RootBeanDefinition(Marker.class, Plain::new);
            definition.setLazyInit(true);
            return registry -> registry.registerBeanDefinition("plain", definition);
        }
    }

    @Import(Plain.class)
    static class TwoNames {
        @Bean
        Taker taker(Plain plain) {
            return plain;
        }
    }

    @Import(Plain.class)
    static class Numbered {
        @WalnutWorker(log = "${log}/1", group = "g")
        void take(Envelope<Order> envelope) {
            RECEIVED.add(envelope.data());
        }
    }

    static class RegisteredSingleton {
        @Bean
        static BeanFactoryPostProcessor singletons() {
            return beans -> beans.registerSingleton("plain", proxy(new Plain(), Taker.class));
        }
    }
}
