package io.walnut.spring;

import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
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
 * with annotated methods that fits the declared type.
 */
final class HiddenHandlers {
    private static final Logger LOG = LoggerFactory.getLogger(HiddenHandlers.class);
    private static final String SPRING = "org.springframework.";

    private final BeanDefinitions definitions;
    private final ConfigurableListableBeanFactory beans;

    HiddenHandlers(BeanDefinitions definitions) {
        this.definitions = definitions;
        this.beans = definitions.beans();
    }

    void createBeans() {
        List<String> candidates = definitions
                .names()
                .filter(name -> hasOpenClass(name)
                        && AnnotatedMethods.of(definitions.type(name)).isEmpty())
                .toList();
        if (!candidates.isEmpty()) {
            List<Class<?>> types = new HandlerClassScan(beans.getBeanClassLoader()).find(patterns(candidates));
            candidates.forEach(name ->
                    types.stream().filter(type -> fits(type, name)).findFirst().ifPresent(type -> create(name, type)));
        }
    }

    /** A failure must not keep the application from starting, because the bean is probably of another class. */
    private void create(String name, Class<?> type) {
        try {
            Object unused = beans.getBean(definitions.target(name));
        } catch (RuntimeException e) {
            LOG.warn(
                    "{} does not run if it belongs to the bean '{}', which is declared as {} and cannot be created at the start;"
                            + " declare that bean with its class. The reason: {}",
                    AnnotatedMethods.example(type),
                    name,
                    definitions.type(name).getSimpleName(),
                    e.toString());
        }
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
