package io.walnut.simulation.mutation;

import java.io.IOException;
import java.io.InputStream;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassModel;
import java.lang.classfile.ClassTransform;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.CodeElement;
import java.lang.classfile.CodeModel;
import java.lang.classfile.CodeTransform;
import java.lang.classfile.Instruction;
import java.lang.classfile.MethodModel;
import java.lang.classfile.instruction.InvokeInstruction;
import java.lang.classfile.instruction.LineNumber;
import java.lang.constant.ClassDesc;
import java.lang.constant.ConstantDescs;
import java.lang.constant.MethodTypeDesc;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.BiConsumer;

/**
 * The product with one changed instruction.
 *
 * @param file the name of the class file, as a resource
 * @param position counts the instructions of all methods of the class
 */
record Mutant(String file, int position, Mutation mutation, String place) {
    private static final Set<String> LEFT_ALONE = Set.of("toString", "hashCode", ConstantDescs.CLASS_INIT_NAME);

    /** Returns all mutants of a class. */
    static List<Mutant> of(String file) throws IOException {
        List<Mutant> all = new ArrayList<>();
        int position = 0;
        for (MethodModel method : parse(file).methods()) {
            String name = method.methodName().stringValue();
            int line = 0;
            for (CodeElement element : method.code().map(CodeModel::elementList).orElse(List.of())) {
                if (element instanceof LineNumber number) {
                    line = number.line();
                } else if (element instanceof Instruction instruction) {
                    String what = instruction instanceof InvokeInstruction call
                            ? call.name().stringValue()
                            : instruction.opcode().name();
                    for (Mutation mutation : Mutation.values()) {
                        if (mutation.fits(element) && !LEFT_ALONE.contains(name)) {
                            String type = file.substring(file.lastIndexOf('/') + 1, file.lastIndexOf('.'));
                            all.add(new Mutant(file, position, mutation, type + "." + name + ":" + line + " " + what));
                        }
                    }
                    position++;
                }
            }
        }
        return all;
    }

    /** Writes the changed class below a directory. */
    void writeTo(Path classes) throws IOException {
        rewrite(file, classes, (at, code) -> {}, this);
    }

    /** Writes unchanged classes that call {@link SeedRunner#reach} with the number of each of these mutants that they get to. */
    static void writeProbes(List<Mutant> mutants, Path classes) throws IOException {
        ClassDesc runner = ClassDesc.of(SeedRunner.class.getName());
        for (String file : mutants.stream().map(Mutant::file).distinct().toList()) {
            rewrite(
                    file,
                    classes,
                    (position, code) -> {
                        for (int number = 0; number < mutants.size(); number++) {
                            if (mutants.get(number).position == position
                                    && mutants.get(number).file.equals(file)) {
                                code.loadConstant(number)
                                        .invokestatic(
                                                runner,
                                                "reach",
                                                MethodTypeDesc.of(ConstantDescs.CD_void, ConstantDescs.CD_int));
                            }
                        }
                    },
                    null);
        }
    }

    /** The mutant may be null. */
    private static void rewrite(String file, Path classes, BiConsumer<Integer, CodeBuilder> before, Mutant mutant)
            throws IOException {
        int[] position = {0};
        CodeTransform transform = (code, element) -> {
            if (element instanceof Instruction) {
                before.accept(position[0], code);
                if (mutant != null && position[0] == mutant.position) {
                    mutant.mutation.replace(element, code);
                } else {
                    code.with(element);
                }
                position[0]++;
            } else {
                code.with(element);
            }
        };
        Path target = classes.resolve(file);
        Files.createDirectories(target.getParent());
        Files.write(
                target, ClassFile.of().transformClass(parse(file), ClassTransform.transformingMethodBodies(transform)));
    }

    private static ClassModel parse(String file) throws IOException {
        try (InputStream bytes = ClassLoader.getSystemResourceAsStream(file)) {
            return ClassFile.of().parse(bytes.readAllBytes());
        }
    }

    @Override
    public String toString() {
        return place + " " + mutation;
    }
}
