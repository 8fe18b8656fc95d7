package io.walnut.spring;

import io.walnut.client.Job;
import io.walnut.client.LogAppend;
import io.walnut.client.StoredRecord;
import io.walnut.client.TopicRecord;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.lang.reflect.TypeVariable;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.PointcutAdvisor;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.interceptor.AsyncExecutionInterceptor;
import org.springframework.aop.support.AopUtils;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.scheduling.annotation.Async;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** An annotated method, with the conversions of its parameters and its result. Thread-safe. */
final class HandlerMethod {
    final String name;

    /** Whether the method takes a list of records. */
    final boolean takesList;

    /** Whether the method or its class has {@link Async}. */
    final boolean isAsync;

    private final Object bean;
    private final Class<?> owner;
    private final Method method;
    private final Values values;
    private final boolean takesReceived;
    private final Type valueType;

    /** @throws IllegalStateException if the method cannot be a handler */
    HandlerMethod(Object bean, Method declared, boolean ofQueue, Values values) {
        this.owner = ClassUtils.getUserClass(AopProxyUtils.ultimateTargetClass(bean));
        this.name = owner.getSimpleName() + "." + declared.getName();
        this.bean = bean;
        // Invoke the method through the bean's proxy, so that Spring's transactions apply.
        this.method = AopUtils.selectInvocableMethod(declared, bean.getClass());
        this.values = values;
        this.isAsync = AnnotatedElementUtils.hasAnnotation(declared, Async.class)
                || AnnotatedElementUtils.hasAnnotation(owner, Async.class);
        if (AopUtils.isCglibProxy(bean)
                && !Modifier.isStatic(declared.getModifiers())
                && !overrides(bean.getClass(), declared)) {
            throw new IllegalStateException(
                    name + " is final or not visible to the proxy of its bean, so it would run without"
                            + " the bean's fields and transactions; make it public and not final");
        }
        ReflectionUtils.makeAccessible(method);
        List<ResolvableType> parameters = IntStream.range(0, declared.getParameterCount())
                .mapToObj(number -> ResolvableType.forMethodParameter(declared, number, owner))
                .filter(type -> !ofQueue || type.toClass() != Job.class)
                .toList();
        if (parameters.size() != 1
                || List.of(Job.class, StoredRecord.class, TopicRecord.class)
                        .contains(parameters.get(0).toClass())) {
            throw new IllegalStateException(name + " takes "
                    + List.of(declared.getParameterTypes()).stream()
                            .map(Class::getSimpleName)
                            .toList() + "; expected one value or Received, "
                    + (ofQueue ? "and optionally the Job" : "or a list of either"));
        }
        if (ofQueue && parameters.get(0).toClass() == List.class) {
            throw new IllegalStateException(
                    name
                            + " takes a List, but a queue delivers one job at a time; expected one value. If that is a JSON array, take a Received<List<...>>");
        }
        this.takesList = !ofQueue && parameters.get(0).toClass() == List.class;
        ResolvableType element = takesList ? parameters.get(0).getGeneric(0) : parameters.get(0);
        this.takesReceived = element.toClass() == Received.class;
        ResolvableType value = takesReceived ? element.getGeneric(0) : element;
        this.valueType = resolved(value);
        values.require(valueType);
        ResolvableType result = ResolvableType.forMethodReturnType(declared, owner);
        if (hasResults()
                && (result.toClass() == List.class ? result.getGeneric(0) : result).toClass() != LogAppend.class) {
            throw new IllegalStateException(name + " returns " + result
                    + "; expected void, LogAppend or List<LogAppend>, which WalnutTemplate.to creates");
        }
    }

    /** Returns whether the bean's proxy runs the method in another thread, which an application can tie to any annotation. */
    boolean hasAsyncAdvice() {
        return bean instanceof Advised proxy
                && Stream.of(proxy.getAdvisors())
                        .anyMatch(advisor -> advisor.getAdvice() instanceof AsyncExecutionInterceptor
                                && advisor instanceof PointcutAdvisor async
                                && async.getPointcut().getMethodMatcher().matches(method, owner));
    }

    private static boolean overrides(Class<?> proxy, Method declared) {
        return Stream.of(proxy.getDeclaredMethods())
                .anyMatch(method -> method.getName().equals(declared.getName())
                        && Arrays.equals(method.getParameterTypes(), declared.getParameterTypes()));
    }

    /** Replaces the variables of a generic base class, which a codec would otherwise read as maps. */
    private Type resolved(ResolvableType type) {
        if (type.getType() instanceof TypeVariable<?> variable
                && type.resolve() == null
                && variable.getGenericDeclaration() instanceof Class<?> generic
                && generic.isAssignableFrom(owner)) {
            throw new IllegalStateException(name + " takes a value with the unknown type " + variable
                    + "; expected a bean whose class names that type, as in 'class Orders extends Handler<Order>'");
        }
        if (!type.hasGenerics() || type.getType() instanceof Class) {
            return type.toClass();
        }
        return ResolvableType.forClassWithGenerics(
                        type.toClass(),
                        Stream.of(type.getGenerics())
                                .map(generic -> ResolvableType.forType(resolved(generic)))
                                .toArray(ResolvableType[]::new))
                .getType();
    }

    private boolean hasResults() {
        return method.getReturnType() != void.class;
    }

    /** Converts a record to the argument of the method, or throws if its value cannot be decoded. */
    @Nullable
    Object argument(String log, StoredRecord record) {
        Received<?> received = values.decode(new TopicRecord(log, record), valueType);
        return takesReceived ? received : received.value();
    }

    /** Throws what the method throws. */
    List<LogAppend> invoke(@Nullable Object argument, @Nullable Job job) throws Exception {
        Object result;
        try {
            result = method.invoke(
                    bean,
                    Stream.of(method.getParameterTypes())
                            .<@Nullable Object>map(type -> type == Job.class ? job : argument)
                            .toArray());
        } catch (InvocationTargetException e) {
            if (e.getCause() instanceof Error error) {
                throw error;
            }
            throw e.getCause() instanceof Exception cause ? cause : e;
        }
        return result instanceof List<?> list
                ? list.stream().map(LogAppend.class::cast).toList()
                : Stream.ofNullable((LogAppend) result).toList();
    }
}
