package io.walnut.simulation.mutation;

import java.lang.classfile.CodeBuilder;
import java.lang.classfile.CodeElement;
import java.lang.classfile.Opcode;
import java.lang.classfile.TypeKind;
import java.lang.classfile.instruction.BranchInstruction;
import java.lang.classfile.instruction.InvokeInstruction;
import java.lang.classfile.instruction.OperatorInstruction;
import java.lang.constant.ClassDesc;
import java.lang.constant.ConstantDescs;
import java.util.HashMap;
import java.util.Map;

/** A way to change one instruction. */
enum Mutation {
    NEGATE_CONDITION(pairs(
            Opcode.IFEQ, Opcode.IFNE,
            Opcode.IFLT, Opcode.IFGE,
            Opcode.IFGT, Opcode.IFLE,
            Opcode.IF_ICMPEQ, Opcode.IF_ICMPNE,
            Opcode.IF_ICMPLT, Opcode.IF_ICMPGE,
            Opcode.IF_ICMPGT, Opcode.IF_ICMPLE,
            Opcode.IF_ACMPEQ, Opcode.IF_ACMPNE,
            Opcode.IFNULL, Opcode.IFNONNULL)),
    MOVE_BOUNDARY(pairs(
            Opcode.IFLT, Opcode.IFLE,
            Opcode.IFGT, Opcode.IFGE,
            Opcode.IF_ICMPLT, Opcode.IF_ICMPLE,
            Opcode.IF_ICMPGT, Opcode.IF_ICMPGE)),
    SWAP_OPERATOR(pairs(
            Opcode.IADD, Opcode.ISUB,
            Opcode.LADD, Opcode.LSUB,
            Opcode.IMUL, Opcode.IDIV,
            Opcode.LMUL, Opcode.LDIV,
            Opcode.IAND, Opcode.IOR,
            Opcode.LAND, Opcode.LOR)),

    /** Applies to methods without a result, except for constructors, log messages and the suppressed exceptions that the compiler adds. */
    DROP_CALL(Map.of());

    @SuppressWarnings("ImmutableEnumChecker") // it is never changed
    private final Map<Opcode, Opcode> replacements;

    Mutation(Map<Opcode, Opcode> replacements) {
        this.replacements = replacements;
    }

    private static Map<Opcode, Opcode> pairs(Opcode... opcodes) {
        Map<Opcode, Opcode> partners = new HashMap<>();
        for (int i = 0; i < opcodes.length; i++) {
            partners.put(opcodes[i], opcodes[i ^ 1]);
        }
        return partners;
    }

    boolean fits(CodeElement element) {
        return switch (element) {
            case BranchInstruction branch -> replacements.containsKey(branch.opcode());
            case OperatorInstruction operator -> replacements.containsKey(operator.opcode());
            case InvokeInstruction call ->
                this == DROP_CALL
                        && call.typeSymbol().returnType().equals(ConstantDescs.CD_void)
                        && !call.name().equalsString(ConstantDescs.INIT_NAME)
                        && !call.name().equalsString("addSuppressed")
                        && !call.owner().asInternalName().startsWith("org/slf4j/");
            default -> false;
        };
    }

    /** Writes what takes the place of an instruction that {@link #fits}. */
    void replace(CodeElement element, CodeBuilder code) {
        switch (element) {
            case BranchInstruction branch -> code.branch(replacements.get(branch.opcode()), branch.target());
            case OperatorInstruction operator -> code.with(OperatorInstruction.of(replacements.get(operator.opcode())));
            case InvokeInstruction call -> {
                for (ClassDesc parameter : call.typeSymbol().parameterList().reversed()) {
                    var _ = TypeKind.from(parameter).slotSize() == 2 ? code.pop2() : code.pop();
                }
                if (call.opcode() != Opcode.INVOKESTATIC) {
                    code.pop();
                }
            }
            default -> throw new IllegalArgumentException(this + " does not fit " + element);
        }
    }
}
