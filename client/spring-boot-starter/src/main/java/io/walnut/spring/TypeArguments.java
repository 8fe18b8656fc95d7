package io.walnut.spring;

import java.lang.reflect.GenericArrayType;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.lang.reflect.TypeVariable;
import java.lang.reflect.WildcardType;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.springframework.core.ResolvableType;

/**
 * Replaces the type variables of a class and its supertypes, whose values a codec would otherwise read as maps. Spring's {@link
 * ResolvableType} cannot tell from {@code Consumer<Order>} what {@code T} is in a {@code Handler<T> implements Consumer<T>}. Not thread-safe.
 */
final class TypeArguments {
    private final Map<TypeVariable<?>, Type> arguments = new HashMap<>();
    private final Set<TypeVariable<?>> unknown = new HashSet<>();

    /** The variables whose arguments are only the bounds of other variables, such as those of a generic factory method. */
    private final Set<TypeVariable<?>> onlyBounded = new HashSet<>();

    /** The variables that are being followed. A bound can contain its variable, as in {@code T extends Comparable<T>}. */
    private final Set<TypeVariable<?>> open = new HashSet<>();

    private record ArrayOf(Type component) implements GenericArrayType {
        @Override
        public Type getGenericComponentType() {
            return component;
        }

        @Override
        public String toString() {
            return component.getTypeName() + "[]";
        }
    }

    TypeArguments(Type type) {
        collect(type);
    }

    /** @param declared a supertype of {@code type}, which gives the arguments that the class itself leaves open */
    TypeArguments(Class<?> type, Type declared) {
        this(type);
        var given = new TypeArguments(declared);
        for (TypeVariable<?> variable : given.arguments.keySet()) {
            Set<TypeVariable<?>> before = Set.copyOf(arguments.keySet());
            given.unknown.clear();
            match(variable, given.resolve(variable));
            if (!given.unknown.isEmpty()) {
                arguments.keySet().stream()
                        .filter(each -> !before.contains(each))
                        .forEach(onlyBounded::add);
            }
        }
    }

    private void collect(Type type) {
        Class<?> raw = erased(type);
        if (type instanceof ParameterizedType generic) {
            for (int i = 0; i < raw.getTypeParameters().length; i++) {
                arguments.put(raw.getTypeParameters()[i], generic.getActualTypeArguments()[i]);
            }
        }
        Stream.concat(Stream.ofNullable(raw.getGenericSuperclass()), Stream.of(raw.getGenericInterfaces()))
                .forEach(this::collect);
    }

    private void match(Type pattern, Type actual) {
        if (pattern instanceof TypeVariable<?> variable && open.add(variable)) {
            Type argument = arguments.get(variable);
            if (argument != null) {
                match(argument, actual);
            } else if (actual != Object.class && erased(variable).isAssignableFrom(erased(actual))) {
                arguments.put(variable, actual);
            }
            open.remove(variable);
        } else if (pattern instanceof ParameterizedType wanted
                && actual instanceof ParameterizedType found
                && wanted.getRawType().equals(found.getRawType())) {
            for (int i = 0; i < wanted.getActualTypeArguments().length; i++) {
                match(wanted.getActualTypeArguments()[i], found.getActualTypeArguments()[i]);
            }
        }
    }

    /** Returns a type without variables and wildcards. Where nothing more is known, it has their bounds. */
    Type resolve(Type type) {
        if (type instanceof TypeVariable<?> variable) {
            Type argument = arguments.get(variable);
            if (argument == null || onlyBounded.contains(variable)) {
                unknown.add(variable);
            }
            return argument == null ? bound(variable) : follow(variable, argument);
        }
        if (type instanceof WildcardType wildcard) {
            return resolve(
                    (wildcard.getLowerBounds().length > 0 ? wildcard.getLowerBounds() : wildcard.getUpperBounds())[0]);
        }
        if (type instanceof GenericArrayType array) {
            Type component = resolve(array.getGenericComponentType());
            return component instanceof Class<?> plain ? plain.arrayType() : new ArrayOf(component);
        }
        return type instanceof ParameterizedType generic ? resolveArguments(generic) : type;
    }

    private Type resolveArguments(ParameterizedType type) {
        Class<?> raw = erased(type);
        return ResolvableType.forClassWithGenerics(
                        raw,
                        IntStream.range(0, raw.getTypeParameters().length)
                                .mapToObj(i -> {
                                    Type argument = resolve(type.getActualTypeArguments()[i]);
                                    return argument == Object.class ? bound(raw.getTypeParameters()[i]) : argument;
                                })
                                .map(ResolvableType::forType)
                                .toArray(ResolvableType[]::new))
                .getType();
    }

    /** A codec cannot create a {@link Comparable}, but the texts and numbers that it creates for {@link Object} are comparable. */
    private Type bound(TypeVariable<?> variable) {
        return erased(variable) == Comparable.class ? Object.class : follow(variable, variable.getBounds()[0]);
    }

    private Type follow(TypeVariable<?> variable, Type replacement) {
        if (!open.add(variable)) {
            return erased(variable);
        }
        Type resolved = resolve(replacement);
        open.remove(variable);
        return resolved;
    }

    /** Returns the variables for which {@link #resolve} has found no argument. */
    Set<TypeVariable<?>> unknown() {
        return Set.copyOf(unknown);
    }

    static Class<?> erased(Type type) {
        return type instanceof TypeVariable<?> variable
                ? erased(variable.getBounds()[0])
                : ResolvableType.forType(type).toClass();
    }
}
