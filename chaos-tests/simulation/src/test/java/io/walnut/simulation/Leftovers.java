package io.walnut.simulation;

import com.google.common.collect.Sets;
import io.walnut.simulation.model.StateFields;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;

/** Finds the collections that the product's objects hold, so that a collection that is never emptied is reported as a leak. */
final class Leftovers {
    private final SortedMap<String, Integer> sizes = new TreeMap<>();
    private final Set<Object> seen = Sets.newIdentityHashSet();
    private final Queue<Object> pending = new ArrayDeque<>();
    private final Set<String> ignored;

    private Leftovers(Set<String> ignored) {
        this.ignored = ignored;
    }

    /**
     * Returns the number of elements for each field, such as {@code JobWaiters.lines}, that has any.
     *
     * @param ignored the classes and fields that are not looked into
     */
    static SortedMap<String, Integer> in(Collection<?> roots, Set<String> ignored) {
        var leftovers = new Leftovers(ignored);
        roots.forEach(leftovers::add);
        while (!leftovers.pending.isEmpty()) {
            leftovers.visit(leftovers.pending.remove());
        }
        return leftovers.sizes;
    }

    private void add(Object value) {
        if (value instanceof Optional<?> optional) {
            optional.ifPresent(this::add);
        } else if (value != null && isProduct(value.getClass()) && seen.add(value)) {
            pending.add(value);
        }
    }

    private boolean isProduct(Class<?> type) {
        return type.getName().startsWith("io.walnut.")
                && !type.getName().contains(".simulation.")
                && !type.isEnum()
                && !ignored.contains(type.getSimpleName());
    }

    private void visit(Object owner) {
        for (Class<?> type = owner.getClass(); isProduct(type); type = type.getSuperclass()) {
            for (Field field : type.getDeclaredFields()) {
                String name = type.getSimpleName() + "." + field.getName();
                if (!Modifier.isStatic(field.getModifiers()) && !ignored.contains(name)) {
                    visit(name, StateFields.read(field, owner));
                }
            }
        }
    }

    private void visit(String field, Object value) {
        Object content = value instanceof Map<?, ?> map ? map.values() : value;
        if (content instanceof Collection<?> elements && !elements.isEmpty()) {
            sizes.merge(field, elements.size(), Integer::sum);
        } else {
            add(content);
        }
    }
}
