package io.walnut.spring;

import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.event.ContextRefreshedEvent;

/** Refuses the annotated methods of parent and child contexts that do not have the starter, because nothing would run them. */
final class RelatedContexts implements ApplicationListener<ContextRefreshedEvent> {
    private final boolean enabled;
    private final HandlerBeans beans;

    RelatedContexts(boolean enabled, HandlerBeans beans) {
        this.enabled = enabled;
        this.beans = beans;
    }

    /** The event of a child also reaches its ancestors. The nearest one with the starter does the check. */
    @Override
    public void onApplicationEvent(ContextRefreshedEvent event) {
        ApplicationContext context = event.getApplicationContext();
        if (enabled && context.containsBean(HandlerBeans.NAME) && context.getBean(HandlerBeans.NAME) == beans) {
            for (; context != null; context = context.getParent()) {
                if (!context.containsLocalBean(HandlerBeans.NAME)
                        && context instanceof ConfigurableApplicationContext other) {
                    check(other);
                }
            }
        }
    }

    /** Two contexts often scan the same package. The methods of such a class run in the context with the starter. */
    private void check(ConfigurableApplicationContext context) {
        new BeanDefinitions(context.getBeanFactory()).withHandlers().forEach((name, type) -> {
            if (!beans.types().containsValue(type)) {
                throw new IllegalStateException(AnnotatedMethods.example(type) + " belongs to the bean '" + name
                        + "' of the context '" + context.getId() + "', which runs no handlers;"
                        + " move the bean to the context with the auto-configuration");
            }
        });
    }
}
