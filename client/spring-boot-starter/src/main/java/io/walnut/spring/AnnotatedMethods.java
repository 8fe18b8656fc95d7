package io.walnut.spring;

import java.lang.annotation.Annotation;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.springframework.core.MethodIntrospector;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.util.ConcurrentReferenceHashMap;
import org.springframework.util.ReflectionUtils;

/** Finds the methods of a class that have {@link WalnutWorker} or {@link WalnutQueue}. Thread-safe. */
final class AnnotatedMethods {
    static final List<Class<? extends Annotation>> ANNOTATIONS = List.of(WalnutWorker.class, WalnutQueue.class);

    /** Keeps beans that are created again and again from being searched each time. */
    private static final Map<Class<?>, Set<Method>> CACHE = new ConcurrentReferenceHashMap<>();

    private AnnotatedMethods() {}

    static Set<Method> of(Class<?> type) {
        return CACHE.computeIfAbsent(type, AnnotatedMethods::search);
    }

    /** Returns the name of one annotated method of a class that has some, for a message. */
    static String example(Class<?> type) {
        return BeanMethod.name(type, of(type).iterator().next());
    }

    /** A class from another library may refer to a class that is missing, and is then treated as having no handlers. */
    private static Set<Method> search(Class<?> type) {
        if (!AnnotationUtils.isCandidateClass(type, ANNOTATIONS)) {
            return Set.of();
        }
        try {
            return MethodIntrospector.selectMethods(type, (ReflectionUtils.MethodFilter) method ->
                    ANNOTATIONS.stream().anyMatch(wanted -> AnnotatedElementUtils.hasAnnotation(method, wanted)));
        } catch (IllegalStateException | NoClassDefFoundError e) {
            return Set.of();
        }
    }
}
