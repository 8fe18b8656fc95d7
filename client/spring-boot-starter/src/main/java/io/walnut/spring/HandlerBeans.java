package io.walnut.spring;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.scope.ScopedProxyUtils;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.BeanFactoryAware;
import org.springframework.beans.factory.FactoryBean;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.ScopeNotActiveException;
import org.springframework.core.PriorityOrdered;
import org.springframework.scheduling.config.TaskManagementConfigUtils;
import org.springframework.util.ClassUtils;

/**
 * Finds the annotated methods of the beans. The type of a bean need not show them, so this is the first post-processor, and sees each object
 * before another one wraps it. Thread-safe.
 */
@SuppressWarnings("NullAway.Init") // Spring calls setBeanFactory first
final class HandlerBeans implements BeanPostProcessor, BeanFactoryAware, PriorityOrdered {
    static final String NAME = "walnutHandlerBeans";

    /** The scopes that exist only while a web request is served. A test can have one in the thread that starts the application. */
    private static final Set<String> WEB_SCOPES = Set.of("request", "session", "websocket");

    private ConfigurableListableBeanFactory beans;
    private BeanDefinitions definitions;

    /** The classes with annotated methods that have been instantiated, by the name of the bean. */
    private final Map<String, Class<?>> created = new ConcurrentHashMap<>();

    private volatile Consumer<String> onCreated = name -> {};

    /** With a parameter of the constructor, Spring would create factory beans to learn their types before it can inject their fields. */
    @Override
    public void setBeanFactory(BeanFactory factory) {
        beans = (ConfigurableListableBeanFactory) factory;
        definitions = new BeanDefinitions(beans);
    }

    @Override
    public int getOrder() {
        return HIGHEST_PRECEDENCE;
    }

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        Class<?> type = classOf(bean);
        // An inner bean has no name in the context, but its outer bean depends on it.
        if (!AnnotatedMethods.of(type).isEmpty()
                && (beans.containsLocalBean(name) || beans.getDependentBeans(name).length > 0)) {
            String original = ScopedProxyUtils.isScopedTarget(name) ? ScopedProxyUtils.getOriginalBeanName(name) : name;
            String used = bean instanceof FactoryBean ? BeanFactory.FACTORY_BEAN_PREFIX + original : original;
            if (created.putIfAbsent(used, type) == null) {
                onCreated.accept(used);
            }
        }
        return bean;
    }

    /** The product of a {@link FactoryBean} passes only through here. */
    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        return postProcessBeforeInitialization(bean, name);
    }

    /**
     * Creates the beans that have annotated methods, and returns those methods. If an object is a bean both with and without a proxy, the
     * proxy comes first.
     *
     * @param listener gets the name of each such bean that is created later, during its creation. It must not wait for the bean
     * @throws IllegalStateException if a bean has no object that a handler could use
     */
    List<BeanMethod> findAll(Consumer<String> listener) {
        Map<String, List<BeanMethod>> found = new TreeMap<>();
        Runnable addMissing = () -> types().keySet().stream()
                .filter(name -> obstacle(name) == null)
                .forEach(name -> found.computeIfAbsent(name, this::find));
        addMissing.run();
        new HiddenHandlers(definitions).createBeans();
        onCreated = listener;
        addMissing.run();
        List<BeanMethod> methods = found.values().stream()
                .flatMap(List::stream)
                .sorted(Comparator.comparing(BeanMethod::isExposed)
                        .thenComparingInt(BeanMethod::proxies)
                        .reversed())
                .toList();
        types().forEach((name, type) -> {
            // The target of a proxy can be an inner bean, or a prototype in a pool.
            if (methods.stream().noneMatch(method -> method.proxies() > 0 && method.owner == type)) {
                requireUsable(name);
            }
        });
        return methods;
    }

    /** Returns the classes with annotated methods that are known so far, by the name of their bean. */
    Map<String, Class<?>> types() {
        Map<String, Class<?>> types = definitions.withHandlers();
        types.putAll(created);
        return types;
    }

    /** Like {@link #findAll}, for one bean. */
    List<BeanMethod> find(String name) {
        requireUsable(name);
        List<Object> layers = layers(name);
        return Stream.concat(Stream.ofNullable(created.get(name)), Stream.of(classOf(layers.get(layers.size() - 1))))
                .distinct()
                .flatMap(owner -> AnnotatedMethods.of(owner).stream()
                        .map(method -> new BeanMethod(name, layers, owner, definitions.genericType(name), method)))
                .toList();
    }

    private void requireUsable(String name) {
        String obstacle = obstacle(name);
        if (obstacle != null) {
            throw refusal(name, obstacle, null);
        }
    }

    /** Returns what the bean is, if that leaves a handler without an object to call. */
    private @Nullable String obstacle(String name) {
        if (!beans.containsLocalBean(name)) {
            return "an inner bean";
        }
        String scope = definitions.scope(name);
        boolean isUsable = definitions.hasScopedProxy(name)
                ? !WEB_SCOPES.contains(scope)
                : scope.equals(BeanDefinition.SCOPE_SINGLETON);
        return isUsable ? null : "a bean with the scope '" + scope + "'";
    }

    private IllegalStateException refusal(String name, String obstacle, @Nullable Exception cause) {
        Class<?> type = created.containsKey(name) ? created.get(name) : definitions.type(name);
        return new IllegalStateException(
                AnnotatedMethods.example(type) + " belongs to '" + name + "', which is " + obstacle
                        + "; expected a singleton of the context, so move the method to one",
                cause);
    }

    private List<Object> layers(String name) {
        List<Object> layers = new ArrayList<>();
        Object layer = beans.getBean(name);
        try {
            while (layer != null) {
                layers.add(layer);
                layer = layer instanceof Advised proxy ? targetOf(proxy) : null;
            }
        } catch (ScopeNotActiveException e) {
            throw refusal(name, "a bean with the scope '" + definitions.scope(name) + "' that is not active", e);
        } catch (Exception e) {
            throw new IllegalStateException("cannot get the object behind the proxy of the bean '" + name + "'", e);
        }
        return layers;
    }

    private static @Nullable Object targetOf(Advised proxy) throws Exception {
        Object target = proxy.getTargetSource().getTarget();
        if (target != null && !proxy.getTargetSource().isStatic()) {
            proxy.getTargetSource().releaseTarget(target);
        }
        return target;
    }

    private static Class<?> classOf(Object bean) {
        return ClassUtils.getUserClass(AopProxyUtils.ultimateTargetClass(bean));
    }

    /** Returns whether {@code @Async} has an effect in this application. */
    boolean runsAsync() {
        return beans.containsBean(TaskManagementConfigUtils.ASYNC_ANNOTATION_PROCESSOR_BEAN_NAME)
                || beans.containsBean(TaskManagementConfigUtils.ASYNC_EXECUTION_ASPECT_BEAN_NAME);
    }
}
