package io.walnut.spring;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.springframework.core.io.Resource;
import org.springframework.core.io.support.PathMatchingResourcePatternResolver;
import org.springframework.core.type.classreading.CachingMetadataReaderFactory;
import org.springframework.core.type.classreading.MetadataReader;
import org.springframework.core.type.classreading.MetadataReaderFactory;
import org.springframework.core.type.filter.AbstractTypeHierarchyTraversingFilter;
import org.springframework.util.ClassUtils;

/** Searches class files for annotated methods, also inherited ones. Loads only the classes that have some. */
final class HandlerClassScan extends AbstractTypeHierarchyTraversingFilter {
    private final @Nullable ClassLoader loader;

    HandlerClassScan(@Nullable ClassLoader loader) {
        super(true, true);
        this.loader = loader;
    }

    /** @param patterns of class files, such as {@code com/example/*.class} */
    List<Class<?>> find(Collection<String> patterns) {
        var resources = new PathMatchingResourcePatternResolver(loader);
        var readers = new CachingMetadataReaderFactory(loader);
        Set<Class<?>> found = new LinkedHashSet<>();
        try {
            for (String pattern : patterns) {
                for (Resource file : resources.getResources("classpath*:" + pattern)) {
                    load(file, readers).ifPresent(found::add);
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException("cannot search " + patterns + " for handlers", e);
        }
        return List.copyOf(found);
    }

    private Optional<Class<?>> load(Resource file, MetadataReaderFactory readers) {
        try {
            MetadataReader reader = readers.getMetadataReader(file);
            if (!match(reader, readers)) {
                return Optional.empty();
            }
            Class<?> type = ClassUtils.forName(reader.getClassMetadata().getClassName(), loader);
            return AnnotatedMethods.of(type).isEmpty() ? Optional.empty() : Optional.of(type);
        } catch (IOException | IllegalArgumentException | ClassNotFoundException | LinkageError e) {
            return Optional.empty(); // a class that cannot be loaded is not that of a bean
        }
    }

    @Override
    protected boolean matchSelf(MetadataReader reader) {
        return AnnotatedMethods.ANNOTATIONS.stream()
                .anyMatch(annotation -> reader.getAnnotationMetadata().hasAnnotatedMethods(annotation.getName()));
    }

    @Override
    protected @Nullable Boolean matchSuperClass(String name) {
        return name.startsWith("java.") ? false : null;
    }

    @Override
    protected @Nullable Boolean matchInterface(String name) {
        return matchSuperClass(name);
    }
}
