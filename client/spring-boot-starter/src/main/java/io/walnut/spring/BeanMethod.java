package io.walnut.spring;

import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.springframework.aop.PointcutAdvisor;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.interceptor.AsyncExecutionInterceptor;
import org.springframework.aop.support.AopUtils;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.scheduling.annotation.Async;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** An annotated method of one bean, and the proxies through which it is called so that Spring's transactions apply. Immutable. */
final class BeanMethod {
    private final String beanName;

    /** The class that has the method. A post-processor may have replaced the bean with an object of another class. */
    final Class<?> owner;

    /** The type that the definition of the bean declares, with its type arguments. */
    final Type beanType;

    final Method declared;

    /** The object that the context hands out, followed by the target of each proxy. */
    private final List<Object> layers;

    BeanMethod(String beanName, List<Object> layers, Class<?> owner, Type beanType, Method declared) {
        this.beanName = beanName;
        this.layers = List.copyOf(layers);
        this.owner = owner;
        this.beanType = beanType;
        this.declared = declared;
    }

    String name() {
        return name(owner, declared);
    }

    static String name(Class<?> owner, Method method) {
        return (owner.isAnonymousClass() ? owner.getName() : owner.getSimpleName()) + "." + method.getName();
    }

    /** Returns the declaration that has the generic types. The compiler leaves them out of a bridge method, and of that of a lambda. */
    Method withGenericTypes() {
        return declarations(declared.getDeclaringClass())
                .filter(method ->
                        !method.isSynthetic() && !method.getDeclaringClass().isSynthetic())
                .findFirst()
                .orElse(declared);
    }

    private Stream<Method> declarations(Class<?> type) {
        return Stream.concat(
                Stream.of(type.getDeclaredMethods()).filter(method -> hasSameSignature(method, declared)),
                Stream.concat(Stream.ofNullable(type.getSuperclass()), Stream.of(type.getInterfaces()))
                        .flatMap(this::declarations));
    }

    Object bean() {
        return layers.get(0);
    }

    int proxies() {
        return layers.size() - 1;
    }

    /**
     * Returns the method to call on {@link #bean}.
     *
     * @throws IllegalStateException if a call would not reach the annotated method
     */
    Method invocable() {
        Method method = exposed()
                .orElseThrow(
                        () -> new IllegalStateException(
                                name() + " cannot be called, because the bean '" + beanName
                                        + "' is wrapped in a "
                                        + bean().getClass().getName()
                                        + " without that method; declare the method in an interface of the wrapper, or move it to another bean"));
        if (!isStatic() && layers.stream().anyMatch(layer -> AopUtils.isCglibProxy(layer) && keepsCall(layer))) {
            throw new IllegalStateException(name()
                    + " is final or not visible to the proxy of its bean, so it would run without the bean's fields and transactions;"
                    + " make it public and not final");
        }
        ReflectionUtils.makeAccessible(method);
        return method;
    }

    boolean isExposed() {
        return exposed().isPresent();
    }

    private Optional<Method> exposed() {
        if (isStatic() || declared.getDeclaringClass().isInstance(bean())) {
            return Optional.of(declared);
        }
        return Stream.concat(
                        ClassUtils.getAllInterfacesAsSet(bean()).stream().flatMap(type -> Stream.of(type.getMethods())),
                        Stream.of(bean().getClass().getMethods()))
                .filter(this::leadsHere)
                .findFirst();
    }

    /** Returns whether a proxy inherits the method without overriding it, and so does not pass the call to its target. */
    private boolean keepsCall(Object proxy) {
        Method found = ReflectionUtils.findMethod(proxy.getClass(), declared.getName(), declared.getParameterTypes());
        return found != null && found.getDeclaringClass() != proxy.getClass();
    }

    /** The method of a generic supertype has other parameter types than the one that overrides it. */
    private boolean leadsHere(Method method) {
        return method.getName().equals(declared.getName())
                && hasSameSignature(AopUtils.getMostSpecificMethod(method, owner), declared);
    }

    /** Returns whether both end in one call. An object can be a bean under several names, and its wrapper can inherit the annotation. */
    @SuppressWarnings("ReferenceEquality") // two equal objects are still two beans
    boolean isSameAs(BeanMethod other) {
        boolean isSameObject =
                beanName.equals(other.beanName) || layers.get(proxies()) == other.layers.get(other.proxies());
        if (declared.equals(other.declared)) {
            return isSameObject || isStatic();
        }
        return isSameObject
                && owner != other.owner
                && hasSameSignature(exposed().orElse(declared), other.exposed().orElse(other.declared));
    }

    boolean hasAsyncAnnotation() {
        return AnnotatedElementUtils.hasAnnotation(declared, Async.class)
                || AnnotatedElementUtils.hasAnnotation(owner, Async.class);
    }

    /** Returns whether a proxy runs the method in another thread, which an application can tie to any annotation. */
    boolean hasAsyncAdvice() {
        return layers.stream()
                .flatMap(layer -> layer instanceof Advised proxy ? Stream.of(proxy.getAdvisors()) : Stream.empty())
                .anyMatch(advisor -> advisor.getAdvice() instanceof AsyncExecutionInterceptor
                        && advisor instanceof PointcutAdvisor async
                        && async.getPointcut().getMethodMatcher().matches(declared, owner));
    }

    @Override
    public String toString() {
        return name() + " of the bean '" + beanName + "'";
    }

    private boolean isStatic() {
        return Modifier.isStatic(declared.getModifiers());
    }

    private static boolean hasSameSignature(Method one, Method other) {
        return one.getName().equals(other.getName())
                && Arrays.equals(one.getParameterTypes(), other.getParameterTypes());
    }
}
