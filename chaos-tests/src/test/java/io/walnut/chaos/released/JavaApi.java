package io.walnut.chaos.released;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.reflect.ClassPath;
import com.google.common.reflect.TypeToken;
import java.io.IOException;
import java.lang.reflect.Executable;
import java.lang.reflect.Field;
import java.lang.reflect.Member;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.lang.reflect.WildcardType;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** What a compiled program needs from Walnut's classes. */
public final class JavaApi {
    private static final String OWN = "io.walnut.";
    private static final String GENERATED = "io.walnut.protocol.";
    private static final String CLIENT = "io.walnut.client";
    private static final String EXTENSIBLE = "can be extended";
    private static final String REQUIRES = "requires ";

    private JavaApi() {}

    /**
     * Fails if a program that was compiled against the release in the file may no longer link.
     *
     * @param roots packages, without their subpackages, or classes
     */
    public static void check(Path file, List<String> roots) throws IOException {
        Listing today = describe(find(roots));
        if (Listing.isRecording()) {
            today.write(file);
        }
        assertThat(breaks(Listing.read(file), today)).isEmpty();
    }

    static List<String> breaks(Listing released, Listing today) {
        List<String> breaks = new ArrayList<>();
        released.select((type, name) -> !name.startsWith(REQUIRES) && !today.has(type, name))
                .forEach(each -> breaks.add("removed from " + each));
        today.select((type, name) ->
                        name.startsWith(REQUIRES) && released.has(type, EXTENSIBLE) && !released.has(type, name))
                .forEach(each -> breaks.add("abstract in " + each));
        return breaks;
    }

    private static List<Class<?>> find(List<String> roots) throws IOException {
        return ClassPath.from(JavaApi.class.getClassLoader()).getAllClasses().stream()
                .filter(info -> roots.contains(info.getPackageName()) || roots.contains(info.getName()))
                .filter(info -> !info.url().toString().matches(".*(/test-classes/|-tests\\.jar!).*"))
                .<Class<?>>map(ClassPath.ClassInfo::load)
                .toList();
    }

    /**
     * Describes the classes, and those of Walnut that their signatures lead to. The client and the generated messages have checks of their
     * own.
     */
    static Listing describe(Collection<Class<?>> roots) {
        var listing = new Listing();
        Set<Class<?>> seen = new TreeSet<>(Comparator.comparing(Class::getName));
        Deque<Class<?>> waiting = new ArrayDeque<>(roots);
        while (!waiting.isEmpty()) {
            Class<?> type = waiting.remove();
            if (type.getName().startsWith(OWN)
                    && !type.getName().startsWith(GENERATED)
                    && (roots.contains(type) || !type.getPackageName().equals(CLIENT))
                    && isVisible(type)
                    && seen.add(type)) {
                describe(type, listing, waiting);
            }
        }
        return listing;
    }

    private static void describe(Class<?> type, Listing listing, Collection<Class<?>> mentioned) {
        String subject = type.getName();
        listing.add(subject, type.isInterface() ? "interface" : "class");
        boolean extensible = !Modifier.isFinal(type.getModifiers())
                && !type.isSealed()
                && (type.isInterface()
                        || Stream.of(type.getDeclaredConstructors()).anyMatch(JavaApi::isVisible));
        if (extensible) {
            listing.add(subject, EXTENSIBLE);
        }
        mentioned.addAll(List.of(type.getClasses()));
        List<Member> members = new ArrayList<>(List.of(type.getDeclaredConstructors()));
        for (Class<?> owner : TypeToken.of(type).getTypes().rawTypes()) {
            if (owner != type && owner != Object.class && isVisible(owner)) {
                listing.add(subject, "extends " + owner.getName());
            }
            // What a visible type declares is listed there. It is listed here, too, if only this type makes it
            // reachable.
            if (owner == type || (owner.getName().startsWith(OWN) && !isVisible(owner))) {
                members.addAll(List.of(owner.getDeclaredMethods()));
                members.addAll(List.of(owner.getDeclaredFields()));
            }
        }
        for (Member member : members) {
            if (isVisible(member) && !member.isSynthetic() && !overridesObject(member)) {
                listing.add(subject, signature(member));
                addTypes(member, mentioned);
            }
        }
        Stream.concat(Stream.of(type.getMethods()), Stream.of(type.getDeclaredMethods()))
                .filter(method -> extensible && Modifier.isAbstract(method.getModifiers()))
                .filter(method -> !type.isAnnotation() || isRequiredElement(method))
                .forEach(method -> listing.add(subject, REQUIRES + method.getName() + parameters(method)));
    }

    private static boolean isRequiredElement(Method method) {
        return method.getDeclaringClass().isAnnotation() && method.getDefaultValue() == null;
    }

    private static boolean overridesObject(Member member) {
        return member instanceof Method method
                && Set.of("toString()", "hashCode()", "equals(Object)").contains(method.getName() + parameters(method));
    }

    private static String signature(Member member) {
        String modifiers = Modifier.toString(member.getModifiers() & (Modifier.STATIC | Modifier.PROTECTED));
        String rest = switch (member) {
            case Field field -> field.getName() + " " + name(field.getType());
            case Method method -> method.getName() + parameters(method) + " " + name(method.getReturnType());
            default -> "new" + parameters((Executable) member);
        };
        return (rest + " " + modifiers).strip();
    }

    private static String parameters(Executable executable) {
        return Stream.of(executable.getParameterTypes()).map(JavaApi::name).collect(Collectors.joining(", ", "(", ")"));
    }

    /** Leaves out the packages of the JDK's types and of Walnut's. A type of Walnut that has moved is missed as a subject. */
    private static String name(Class<?> type) {
        return type.getTypeName().replaceFirst("^(java|io\\.walnut)\\.([a-z0-9]+\\.)*", "");
    }

    private static void addTypes(Member member, Collection<Class<?>> mentioned) {
        switch (member) {
            case Field field -> addTypes(field.getGenericType(), mentioned);
            case Executable executable -> {
                if (executable instanceof Method method) {
                    addTypes(method.getGenericReturnType(), mentioned);
                }
                Stream.of(executable.getGenericParameterTypes()).forEach(type -> addTypes(type, mentioned));
                mentioned.addAll(List.of(executable.getExceptionTypes()));
            }
            default -> throw new IllegalArgumentException(member.toString());
        }
    }

    private static void addTypes(Type type, Collection<Class<?>> mentioned) {
        switch (type) {
            case Class<?> array when array.isArray() -> addTypes(array.componentType(), mentioned);
            case Class<?> plain -> mentioned.add(plain);
            case ParameterizedType generic -> {
                addTypes(generic.getRawType(), mentioned);
                Stream.of(generic.getActualTypeArguments()).forEach(argument -> addTypes(argument, mentioned));
            }
            case WildcardType wildcard ->
                Stream.of(wildcard.getUpperBounds(), wildcard.getLowerBounds())
                        .flatMap(Stream::of)
                        .forEach(bound -> addTypes(bound, mentioned));
            default -> {} // a type variable
        }
    }

    private static boolean isVisible(Class<?> type) {
        return (type.getModifiers() & (Modifier.PUBLIC | Modifier.PROTECTED)) != 0
                && (type.getEnclosingClass() == null || isVisible(type.getEnclosingClass()));
    }

    private static boolean isVisible(Member member) {
        return (member.getModifiers() & (Modifier.PUBLIC | Modifier.PROTECTED)) != 0;
    }
}
