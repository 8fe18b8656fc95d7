package io.walnut.spring;

import static io.walnut.spring.TypeArguments.erased;

import io.walnut.client.Job;
import io.walnut.client.LogAppend;
import io.walnut.client.StoredRecord;
import io.walnut.client.TopicRecord;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** An annotated method, with the conversions of its parameters and its result. Thread-safe. */
final class HandlerMethod {
    private static final Logger LOG = LoggerFactory.getLogger(HandlerMethod.class);

    final String name;

    /** Whether the method takes a list of records. */
    final boolean takesList;

    private final Object bean;
    private final Method method;
    private final List<Type> parameterTypes;
    private final Values values;
    private final boolean takesReceived;
    private final Type valueType;

    /** @throws IllegalStateException if the method cannot be a handler */
    HandlerMethod(BeanMethod source, boolean ofQueue, Values values) {
        Method declared = source.withGenericTypes();
        this.name = source.name();
        this.bean = source.bean();
        this.method = source.invocable();
        this.values = values;
        var types = new TypeArguments(source.owner, source.beanType);
        this.parameterTypes = Stream.of(declared.getGenericParameterTypes())
                .map(types::resolve)
                .toList();
        List<Type> parameters = parameterTypes.stream()
                .filter(type -> !ofQueue || type != Job.class)
                .toList();
        if (parameters.size() != 1
                || List.<Type>of(Job.class, StoredRecord.class, TopicRecord.class)
                        .contains(
                                erased(parameters.get(0)) == List.class
                                        ? content(parameters.get(0))
                                        : parameters.get(0))) {
            throw new IllegalStateException(name + " takes "
                    + List.of(declared.getParameterTypes()).stream()
                            .map(Class::getSimpleName)
                            .toList() + "; expected one value or Received, "
                    + (ofQueue ? "and optionally the Job" : "or a list of either"));
        }
        if (ofQueue && erased(parameters.get(0)) == List.class) {
            throw new IllegalStateException(
                    name
                            + " takes a List, but a queue delivers one job at a time; expected one value. If that is a JSON array, take a Received<List<...>>");
        }
        this.takesList = !ofQueue && erased(parameters.get(0)) == List.class;
        Type element = takesList ? content(parameters.get(0)) : parameters.get(0);
        this.takesReceived = erased(element) == Received.class;
        this.valueType = takesReceived ? content(element) : element;
        values.require(valueType);
        if (types.unknown().stream()
                .anyMatch(variable -> !variable.getGenericDeclaration().equals(declared))) {
            LOG.warn(
                    "{}: the bean leaves {} open, so values are read as {}; declare it with its type arguments, as in 'Handler<Order>'",
                    name,
                    types.unknown(),
                    valueType.getTypeName());
        }
        Type result = types.resolve(declared.getGenericReturnType());
        if (result != void.class && (erased(result) == List.class ? content(result) : result) != LogAppend.class) {
            throw new IllegalStateException(name + " returns " + result.getTypeName()
                    + "; expected void, LogAppend or List<LogAppend>, which WalnutTemplate.to creates");
        }
    }

    /** Returns the type argument of a list or a {@link Received}. */
    private static Type content(Type type) {
        return type instanceof ParameterizedType generic ? generic.getActualTypeArguments()[0] : Object.class;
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
                    parameterTypes.stream()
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
