package io.walnut.spring;

import java.lang.reflect.Method;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.framework.autoproxy.AutoProxyUtils;
import org.springframework.aop.scope.ScopedProxyUtils;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.MethodIntrospector;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.scheduling.config.TaskManagementConfigUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Finds the beans that have annotated methods. If a lazy bean is declared with an interface, its class is known only when it is created.
 * Thread-safe.
 */
final class HandlerBeans implements BeanPostProcessor {
    /** The scopes that exist only while a web request is served. */
    private static final Set<String> WEB_SCOPES = Set.of("request", "session", "websocket");

    private final ConfigurableListableBeanFactory beans;

    /** The annotated methods of the beans that have been created, by the name of the bean. */
    private final Map<String, Set<Method>> created = new ConcurrentHashMap<>();

    /** Keeps beans that are created again and again from being searched each time. */
    private final Set<Class<?>> withoutHandlers = ConcurrentHashMap.newKeySet();

    private volatile Consumer<String> onCreated = name -> {};

    HandlerBeans(ConfigurableListableBeanFactory beans) {
        this.beans = beans;
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        Class<?> type = AopProxyUtils.ultimateTargetClass(bean);
        if (!withoutHandlers.contains(type) && beans.containsBeanDefinition(name)) {
            Set<Method> methods = annotated(type);
            String used = ScopedProxyUtils.isScopedTarget(name) ? ScopedProxyUtils.getOriginalBeanName(name) : name;
            if (methods.isEmpty()) {
                withoutHandlers.add(type);
            } else if (created.putIfAbsent(used, methods) == null) {
                onCreated.accept(used);
            }
        }
        return bean;
    }

    /** Sets the listener that gets the name of each bean with annotated methods while that bean is created. It must not wait for the bean. */
    void onCreated(Consumer<String> listener) {
        onCreated = listener;
    }

    /** Returns the annotated methods that are known so far, by the name of their bean. */
    Map<String, Set<Method>> known() {
        Map<String, Set<Method>> all = new HashMap<>();
        for (String name : beans.getBeanNamesForType(Object.class, true, false)) {
            Class<?> type =
                    ScopedProxyUtils.isScopedTarget(name) ? null : AutoProxyUtils.determineTargetClass(beans, name);
            Set<Method> methods = type == null ? Set.of() : annotated(type);
            if (!methods.isEmpty()) {
                all.put(name, methods);
            }
        }
        created.forEach(all::putIfAbsent);
        return all;
    }

    /**
     * Returns the object on which to call a method of a bean.
     *
     * @throws IllegalStateException if the bean has no such object outside a request
     */
    Object get(String name, Method method) {
        String target = ScopedProxyUtils.getTargetBeanName(name);
        boolean proxied = beans.containsBeanDefinition(target);
        String defined = proxied ? target : name;
        String scope = beans.containsBeanDefinition(defined)
                ? String.valueOf(beans.getMergedBeanDefinition(defined).getScope())
                : "singleton";
        if (proxied ? WEB_SCOPES.contains(scope) : !scope.equals("singleton")) {
            throw new IllegalStateException(method.getDeclaringClass().getSimpleName() + "." + method.getName()
                    + " belongs to a bean with the scope '" + scope
                    + "'; expected a singleton, so move the method to one");
        }
        return beans.getBean(name);
    }

    /** A class from another library may refer to a class that is missing, and is then treated as having no handlers. */
    private static Set<Method> annotated(Class<?> type) {
        if (!AnnotationUtils.isCandidateClass(type, List.of(WalnutWorker.class, WalnutQueue.class))) {
            return Set.of();
        }
        try {
            return MethodIntrospector.selectMethods(type, (ReflectionUtils.MethodFilter)
                    method -> AnnotatedElementUtils.hasAnnotation(method, WalnutWorker.class)
                            || AnnotatedElementUtils.hasAnnotation(method, WalnutQueue.class));
        } catch (IllegalStateException | NoClassDefFoundError e) {
            return Set.of();
        }
    }

    /** Returns whether {@code @Async} has an effect in this application. */
    boolean runsAsync() {
        return beans.containsBean(TaskManagementConfigUtils.ASYNC_ANNOTATION_PROCESSOR_BEAN_NAME)
                || beans.containsBean(TaskManagementConfigUtils.ASYNC_EXECUTION_ASPECT_BEAN_NAME);
    }
}
