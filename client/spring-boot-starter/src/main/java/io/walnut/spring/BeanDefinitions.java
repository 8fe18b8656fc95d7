package io.walnut.spring;

import java.lang.reflect.Type;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.scope.ScopedProxyUtils;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.BeanFactoryUtils;
import org.springframework.beans.factory.FactoryBean;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.util.ClassUtils;

/**
 * What a context knows about its beans without creating them. A scoped proxy and its target count as one bean. As in Spring, {@code &name}
 * is a {@link FactoryBean}, and {@code name} is its product.
 */
record BeanDefinitions(ConfigurableListableBeanFactory beans) {
    Stream<String> names() {
        return Stream.of(beans.getBeanNamesForType(Object.class, true, false))
                .map(BeanFactoryUtils::transformedBeanName)
                .filter(name -> !ScopedProxyUtils.isScopedTarget(name))
                .distinct()
                .flatMap(name -> beans.isFactoryBean(name)
                        ? Stream.of(name, BeanFactory.FACTORY_BEAN_PREFIX + name)
                        : Stream.of(name));
    }

    /** Returns the classes that have annotated methods, by the name of their bean. */
    Map<String, Class<?>> withHandlers() {
        Map<String, Class<?>> types = new TreeMap<>();
        names().forEach(name -> {
            Class<?> type = type(name);
            if (!AnnotatedMethods.of(type).isEmpty()) {
                types.put(name, type);
            }
        });
        return types;
    }

    /** Returns the class of a singleton that exists, and the declared class of any other bean. */
    Class<?> type(String name) {
        Object singleton = beans.getSingleton(name);
        Class<?> type = singleton == null || singleton instanceof FactoryBean
                ? beans.getType(target(name), false)
                : AopProxyUtils.ultimateTargetClass(singleton);
        return type == null ? Object.class : ClassUtils.getUserClass(type);
    }

    /** Returns the declared type with its type arguments. */
    Type genericType(String name) {
        Type declared = definition(name)
                .filter(definition -> definition.getResolvableType().resolve() != null)
                .map(definition -> definition.getResolvableType().getType())
                .orElse(Object.class);
        return isProduct(name)
                ? new TypeArguments(declared).resolve(FactoryBean.class.getTypeParameters()[0])
                : declared;
    }

    boolean isProduct(String name) {
        return !BeanFactoryUtils.isFactoryDereference(name) && beans.isFactoryBean(target(name));
    }

    boolean hasScopedProxy(String name) {
        return beans.containsBeanDefinition(ScopedProxyUtils.getTargetBeanName(name));
    }

    /** Returns the name of the bean behind a scoped proxy, or else the name itself. */
    String target(String name) {
        return hasScopedProxy(name) ? ScopedProxyUtils.getTargetBeanName(name) : name;
    }

    String scope(String name) {
        return definition(name).map(BeanDefinition::getScope).orElse(BeanDefinition.SCOPE_SINGLETON);
    }

    /** An object that was registered as a singleton has no definition. */
    Optional<BeanDefinition> definition(String name) {
        return Optional.of(BeanFactoryUtils.transformedBeanName(target(name)))
                .filter(beans::containsBeanDefinition)
                .map(beans::getMergedBeanDefinition);
    }
}
