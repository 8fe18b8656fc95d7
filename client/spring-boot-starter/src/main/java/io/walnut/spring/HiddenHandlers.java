package io.walnut.spring;

import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import org.springframework.beans.BeansException;
import org.springframework.beans.factory.BeanFactoryUtils;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.AbstractBeanDefinition;
import org.springframework.boot.autoconfigure.AutoConfigurationPackages;
import org.springframework.core.ResolvableType;
import org.springframework.util.ClassUtils;

/**
 * Creates the beans whose declared type may hide annotated methods. The class of a lazy bean, a scoped bean or the product of a factory is
 * known only once it exists. Creating them all would defeat lazy initialization, so a bean is created only if the application has a class
 * with annotated methods that fits the declared type, and no bean of that class has been found yet.
 */
final class HiddenHandlers {
    private static final String SPRING = "org.springframework.";

    private final BeanDefinitions definitions;
    private final ConfigurableListableBeanFactory beans;

    /** Returns the classes with annotated methods that are known to be those of beans. */
    private final Supplier<Collection<Class<?>>> known;

    HiddenHandlers(BeanDefinitions definitions, Supplier<Collection<Class<?>>> known) {
        this.definitions = definitions;
        this.beans = definitions.beans();
        this.known = known;
    }

    /** @throws IllegalStateException if a class has no bean, and a bean that may be of that class cannot be created */
    void createBeans() {
        List<String> candidates = definitions
                .names()
                .filter(name -> hasOpenClass(name)
                        && AnnotatedMethods.of(definitions.type(name)).isEmpty())
                .toList();
        if (!candidates.isEmpty()) {
            new HandlerClassScan(beans.getBeanClassLoader())
                    .find(patterns(candidates))
                    .forEach(type -> createBeanOf(type, candidates));
        }
    }

    private void createBeanOf(Class<?> type, List<String> candidates) {
        IllegalStateException failure = null;
        for (String name : candidates) {
            try {
                if (fits(type, name) && !isKnown(type)) {
                    Object unused = beans.getBean(definitions.target(name));
                }
            } catch (BeansException | IllegalStateException e) {
                failure = new IllegalStateException(
                        AnnotatedMethods.example(type) + " may belong to the bean '" + name + "', which is declared as "
                                + definitions.type(name).getSimpleName()
                                + " and cannot be created at the start; declare that bean with its class",
                        e);
            }
        }
        if (failure != null && !isKnown(type)) {
            throw failure;
        }
    }

    private boolean isKnown(Class<?> type) {
        return known.get().stream().anyMatch(type::isAssignableFrom);
    }

    private boolean fits(Class<?> type, String name) {
        if (!definitions.type(name).isAssignableFrom(type)) {
            return false;
        }
        return definitions.isProduct(name)
                || definitions
                        .definition(name)
                        .map(BeanDefinition::getResolvableType)
                        .filter(ResolvableType::hasGenerics)
                        .map(declared -> declared.isAssignableFromResolvedPart(ResolvableType.forClass(type)))
                        .orElse(true);
    }

    /** Returns whether code of the application or of a library has yet to choose the class of a bean. */
    private boolean hasOpenClass(String name) {
        if (!(definitions.definition(name).orElse(null) instanceof AbstractBeanDefinition definition)) {
            return definitions.isProduct(name);
        }
        boolean hasMethod = definition.getFactoryMethodName() != null;
        if (definition.getRole() == BeanDefinition.ROLE_INFRASTRUCTURE
                || (hasMethod && origin(name).isEmpty())) {
            return false;
        }
        return definitions.isProduct(name)
                || ((hasMethod || definition.getInstanceSupplier() != null)
                        && !beans.containsSingleton(BeanFactoryUtils.transformedBeanName(definitions.target(name))));
    }

    /** Returns the patterns for the packages of the application and those in which the beans are declared, with their subpackages. */
    private List<String> patterns(List<String> candidates) {
        Set<String> packages =
                new TreeSet<>(AutoConfigurationPackages.has(beans) ? AutoConfigurationPackages.get(beans) : List.of());
        candidates.forEach(name -> origin(name).map(ClassUtils::getPackageName).ifPresent(packages::add));
        return packages.stream()
                .filter(name -> packages.stream().noneMatch(parent -> name.startsWith(parent + ".")))
                // The subpackages of the default package would be the whole class path.
                .map(name -> name.isEmpty() ? "*.class" : name.replace('.', '/') + "/**/*.class")
                .toList();
    }

    /** Returns the name of the class with the bean's {@code @Bean} method, or else of its declared class, unless that is one of Spring's. */
    private Optional<String> origin(String name) {
        Optional<BeanDefinition> definition = definitions.definition(name);
        return definition
                .map(BeanDefinition::getFactoryBeanName)
                .map(configuration -> beans.getType(configuration, false))
                .map(Class::getName)
                .or(() -> definition.map(BeanDefinition::getBeanClassName))
                .filter(origin -> !origin.startsWith(SPRING));
    }
}
