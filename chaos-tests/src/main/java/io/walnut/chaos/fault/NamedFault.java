package io.walnut.chaos.fault;

import io.walnut.chaos.cluster.Cluster;
import java.util.List;

/** A fault with a fixed name and class, which is possible if the cluster has certain abilities. */
public abstract class NamedFault implements Fault {
    private final String name;
    private final FaultClass faultClass;
    private final List<Class<?>> abilities;

    protected NamedFault(String name, FaultClass faultClass, Class<?>... abilities) {
        this.name = name;
        this.faultClass = faultClass;
        this.abilities = List.of(abilities);
    }

    @Override
    public final String name() {
        return name;
    }

    @Override
    public final FaultClass faultClass() {
        return faultClass;
    }

    @Override
    public boolean possible(Cluster cluster) {
        return abilities.stream().allMatch(ability -> cluster.ability(ability).isPresent());
    }

    @Override
    public String toString() {
        return name;
    }
}
