package io.walnut.spring;

import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.observation.ObservationRegistry;
import io.walnut.client.Walnut;
import java.util.Map;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnSingleCandidate;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.health.autoconfigure.contributor.ConditionalOnEnabledHealthIndicator;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.env.Environment;
import tools.jackson.databind.json.JsonMapper;

/** Provides the {@link WalnutTemplate}, and runs the annotated handlers. With several {@link Walnut} beans, it uses the primary one. */
@AutoConfiguration(after = WalnutAutoConfiguration.class)
public final class WalnutHandlersAutoConfiguration {
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(JsonMapper.class)
    static class JsonConfiguration {
        @Bean
        @ConditionalOnMissingBean
        WalnutCodec walnutCodec(ObjectProvider<JsonMapper> mappers, Environment environment) {
            return JsonCodec.of(
                    Binder.get(environment)
                            .bind("walnut.json.mapper", JsonCodec.Choice.class)
                            .orElse(null),
                    () -> mappers.getIfUnique(JsonMapper::shared));
        }
    }

    @Bean
    @ConditionalOnSingleCandidate(Walnut.class)
    @ConditionalOnMissingBean
    WalnutTemplate walnutTemplate(
            Walnut walnut, ObjectProvider<WalnutCodec> codecs, ObjectProvider<ObservationRegistry> registries) {
        return new WalnutTemplate(walnut, new Values(codecs.getIfAvailable()), tracing(registries));
    }

    @Bean
    Setups walnutSetups(ObjectProvider<Walnut> walnut, ObjectProvider<WalnutSetup> setups) {
        return new Setups(walnut, setups.orderedStream().toList());
    }

    @Bean(HandlerBeans.NAME)
    static HandlerBeans walnutHandlerBeans() {
        return new HandlerBeans();
    }

    @Bean
    Handlers walnutHandlers(
            HandlerBeans beans,
            ObjectProvider<Walnut> walnut,
            Setups setups,
            Environment environment,
            ObjectProvider<WalnutCodec> codecs,
            ObjectProvider<ObservationRegistry> registries) {
        return new Handlers(
                isEnabled(environment),
                beans,
                walnut,
                setups,
                new Attributes(environment),
                new Values(codecs.getIfAvailable()),
                tracing(registries));
    }

    @Bean
    RelatedContexts walnutRelatedContexts(HandlerBeans beans, Environment environment) {
        return new RelatedContexts(isEnabled(environment), beans);
    }

    private static boolean isEnabled(Environment environment) {
        return Binder.get(environment)
                .bind("walnut.handlers.enabled", Boolean.class)
                .orElseGet(() -> true);
    }

    private static TracePropagation tracing(ObjectProvider<ObservationRegistry> registries) {
        return new TracePropagation(registries.getIfUnique(() -> ObservationRegistry.NOOP));
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(HealthIndicator.class)
    static class HealthConfiguration {
        @Bean
        @ConditionalOnEnabledHealthIndicator("walnut")
        HealthIndicator walnutHandlersHealthIndicator(Handlers handlers) {
            return () -> {
                Map<String, String> problems = handlers.problems();
                return (problems.isEmpty() ? Health.up() : Health.down())
                        .withDetails(problems)
                        .build();
            };
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(MeterBinder.class)
    static class MetricsConfiguration {
        @Bean
        MeterBinder walnutHandlersMetrics(ObjectProvider<Handlers> handlers) {
            return registry -> Gauge.builder(
                            "walnut.handlers.down",
                            () -> handlers.getObject().problems().size())
                    .register(registry);
        }
    }
}
