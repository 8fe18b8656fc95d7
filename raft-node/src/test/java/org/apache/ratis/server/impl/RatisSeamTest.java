package org.apache.ratis.server.impl;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.constantpool.MemberRefEntry;
import java.lang.classfile.constantpool.PoolEntry;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodType;
import java.lang.invoke.VarHandle;
import java.lang.reflect.Constructor;
import java.lang.reflect.Field;
import java.lang.reflect.Member;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.Test;

/** Keeps the seam from growing, and notices when a class of Ratis changes that Walnut depends on. See docs/internals/ratis.md. */
class RatisSeamTest {
    private static final String RATIS = "org.apache.ratis.";
    private static final String NO_GROWTH =
            "The seam must not grow, because each use of Ratis's internals must be reviewed at every upgrade. Use its public API, or"
                    + " what the seam has already. If you have removed a use, remove it from the list too";

    /** A line of {@code reviewed-classes.txt}. */
    private record ReviewedClass(String name, String checksum, String toReview) {}

    @Test
    void theSeamHasNoNewClass() throws Exception {
        assertThat(seam().stream()
                        .filter(type -> type.getEnclosingClass() == null)
                        .map(Class::getSimpleName))
                .as(NO_GROWTH)
                .containsExactlyInAnyOrder(
                        "Applier",
                        "ElectionPause",
                        "FollowerFastPath",
                        "InstalledMembers",
                        "LeaderSeam",
                        "MemberSeam",
                        "RaftLogSeam");
    }

    @Test
    void theSeamUsesNoNewInternalMember() throws Exception {
        Set<String> used = new TreeSet<>();
        for (Member member : internalMembers()) {
            String name = member instanceof Constructor<?> ? "<init>" : member.getName();
            used.add(shortName(member.getDeclaringClass()) + "." + name);
        }
        assertThat(used).as(NO_GROWTH).containsExactlyInAnyOrderElementsOf(lines("internal-members.txt"));
    }

    @Test
    void theSeamHasNoNewHandleToAPrivateMember() throws Exception {
        assertThat(handles().stream().map(field -> shortName(field.getDeclaringClass()) + "." + field.getName()))
                .as(NO_GROWTH)
                .containsExactlyInAnyOrder(
                        "LeaderSeam.UPDATE_COMMIT",
                        "MemberSeam.ADD_SENDERS",
                        "MemberSeam.STOP_SENDERS",
                        "RaftLogSeam$Handles.log",
                        "RaftLogSeam$Handles.updater",
                        "RaftLogSeam$Handles.value");
    }

    @Test
    void theCheckAtStartCoversEveryClassWithAHandle() throws Exception {
        List<String> checked = new ArrayList<>(List.of(RaftLogSeam.class.getName()));
        references(RaftLogSeam.class).stream()
                .filter(reference -> reference.name().equalsString("check"))
                .forEach(reference -> checked.add(ownerName(reference)));

        assertThat(handles().stream().map(RatisSeamTest::topLevelName)).isSubsetOf(checked);
    }

    @Test
    void noReviewedClassOfRatisHasChanged() throws Exception {
        List<String> changed = new ArrayList<>();
        for (ReviewedClass reviewed : reviewedClasses()) {
            String checksum = checksum(load(reviewed.name));
            if (!checksum.equals(reviewed.checksum)) {
                changed.add(
                        "%s has the new checksum %s. Review: %s".formatted(reviewed.name, checksum, reviewed.toReview));
            }
        }
        assertThat(changed)
                .withFailMessage(
                        "Walnut repeats the logic of these classes or relies on their locking. Compare their old and new source, run"
                                + " the profile ratis-suites, and only then update reviewed-classes.txt:%n%s",
                        String.join("\n", changed))
                .isEmpty();
    }

    @Test
    void everyClassWhoseInternalsAreUsedHasAChecksum() throws Exception {
        assertThat(internalMembers().stream().map(RatisSeamTest::topLevelName))
                .isSubsetOf(reviewedClasses().stream().map(ReviewedClass::name).toList());
    }

    // ---- what the seam uses

    /** Returns our classes in Ratis's package, including nested ones. */
    private static List<Class<?>> seam() throws IOException, URISyntaxException {
        String name = RaftLogSeam.class.getPackageName();
        try (Stream<Path> files = Files.list(location(RaftLogSeam.class).resolve(name.replace('.', '/')))) {
            return files.map(file -> file.getFileName().toString().replace(".class", ""))
                    .filter(simpleName -> !simpleName.equals("package-info"))
                    .<Class<?>>map(simpleName -> load(name + "." + simpleName))
                    .toList();
        }
    }

    private static List<Field> handles() throws IOException, URISyntaxException {
        return seam().stream()
                .flatMap(type -> Stream.of(type.getDeclaredFields()))
                .filter(field -> field.getType() == MethodHandle.class || field.getType() == VarHandle.class)
                .toList();
    }

    /** Returns the members of Ratis that the seam calls, reads or overrides, and that code in another package could not. */
    private static List<Member> internalMembers() throws IOException, URISyntaxException {
        List<Class<?>> seam = seam();
        List<Member> used = new ArrayList<>();
        for (Class<?> type : seam) {
            for (MemberRefEntry reference : references(type)) {
                if (ownerName(reference).startsWith(RATIS)) {
                    Class<?> owner = load(ownerName(reference));
                    used.addAll(unlessPublic(
                            owner,
                            reference.name().stringValue(),
                            reference.type().stringValue()));
                }
            }
            for (Method method : type.getDeclaredMethods()) {
                used.addAll(unlessPublic(
                        Objects.requireNonNullElse(type.getSuperclass(), Object.class),
                        method.getName(),
                        descriptor(method)));
            }
        }
        used.removeIf(member -> seam.contains(member.getDeclaringClass())
                || !topLevelName(member).startsWith(RATIS));
        return used;
    }

    /** Returns the nearest declaration of a member, or nothing if it is private or can be reached through a public type. */
    private static List<Member> unlessPublic(Class<?> owner, String name, String descriptor) {
        List<Member> declarations = declarations(owner, name, descriptor);
        boolean isPublic = declarations.stream()
                .filter(member -> Modifier.isPublic(member.getModifiers()))
                .anyMatch(member -> Modifier.isPublic(
                        owner.getModifiers() | member.getDeclaringClass().getModifiers()));
        return declarations.stream()
                .filter(member -> !isPublic && !Modifier.isPrivate(member.getModifiers()))
                .limit(1)
                .toList();
    }

    private static List<MemberRefEntry> references(Class<?> type) throws IOException, URISyntaxException {
        List<MemberRefEntry> references = new ArrayList<>();
        for (PoolEntry entry : ClassFile.of()
                .parse(location(type).resolve(fileName(type) + ".class"))
                .constantPool()) {
            if (entry instanceof MemberRefEntry reference) {
                references.add(reference);
            }
        }
        return references;
    }

    /** Returns the declarations of a member in a class and its supertypes, nearest first. */
    private static List<Member> declarations(Class<?> type, String name, String descriptor) {
        if (name.equals("<init>")) {
            return Stream.<Member>of(type.getDeclaredConstructors())
                    .filter(member -> descriptor(member).equals(descriptor))
                    .toList();
        }
        Stream<Member> own = Stream.<Member>concat(
                        Stream.of(type.getDeclaredMethods()), Stream.of(type.getDeclaredFields()))
                .filter(member ->
                        member.getName().equals(name) && descriptor(member).equals(descriptor));
        Stream<Member> inherited = Stream.<Class<?>>concat(
                        Stream.ofNullable(type.getSuperclass()), Stream.of(type.getInterfaces()))
                .flatMap(parent -> declarations(parent, name, descriptor).stream());
        return Stream.concat(own, inherited).toList();
    }

    private static String descriptor(Member member) {
        return switch (member) {
            case Method method ->
                MethodType.methodType(method.getReturnType(), method.getParameterTypes())
                        .descriptorString();
            case Constructor<?> constructor ->
                MethodType.methodType(void.class, constructor.getParameterTypes())
                        .descriptorString();
            default -> ((Field) member).getType().descriptorString();
        };
    }

    // ---- checksums

    private static List<ReviewedClass> reviewedClasses() throws IOException {
        return lines("reviewed-classes.txt").stream()
                .map(line -> line.split("\\s+", 3))
                .map(columns -> new ReviewedClass(RATIS + columns[1], columns[0], columns[2]))
                .toList();
    }

    /** Returns the first 64 bits of the SHA-256 of a class file and the files of its nested classes. */
    private static String checksum(Class<?> type) throws Exception {
        MessageDigest digest = MessageDigest.getInstance("SHA-256");
        String name = fileName(type);
        try (ZipFile jar = new ZipFile(location(type).toFile())) {
            for (ZipEntry entry : jar.stream()
                    .filter(each -> each.getName().equals(name + ".class")
                            || each.getName().startsWith(name + "$"))
                    .sorted(Comparator.comparing(ZipEntry::getName))
                    .toList()) {
                digest.update(jar.getInputStream(entry).readAllBytes());
            }
        }
        return HexFormat.of().formatHex(Arrays.copyOf(digest.digest(), Long.BYTES));
    }

    // ---- files and names

    private static List<String> lines(String file) throws IOException {
        return Files.readAllLines(Path.of("src", "test", "resources", "ratis", file)).stream()
                .filter(line -> !line.isBlank() && !line.startsWith("#"))
                .toList();
    }

    private static Class<?> load(String name) {
        try {
            return Class.forName(name, false, RatisSeamTest.class.getClassLoader());
        } catch (ClassNotFoundException e) {
            throw new AssertionError(name + " no longer exists; review the code that relies on it", e);
        }
    }

    private static Path location(Class<?> type) throws URISyntaxException {
        return Path.of(type.getProtectionDomain().getCodeSource().getLocation().toURI());
    }

    private static String ownerName(MemberRefEntry reference) {
        return reference.owner().asInternalName().replace('/', '.');
    }

    private static String fileName(Class<?> type) {
        return type.getName().replace('.', '/');
    }

    private static String topLevelName(Member member) {
        return member.getDeclaringClass().getName().replaceFirst("\\$.*", "");
    }

    private static String shortName(Class<?> type) {
        return type.getName().substring(type.getPackageName().length() + 1);
    }
}
