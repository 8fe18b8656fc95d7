package io.walnut.simulation.topic;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.simulation.workload.CalmCluster;
import io.walnut.simulation.workload.Reply;
import io.walnut.simulation.workload.SimulatedClient;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class WrongClockTest {
    private static final String ROSTER = "workers/mail";

    @Test
    void aLeaderWhoseClockIsAheadDoesNotDeleteTheGroupOfALiveWorker(@TempDir Path directory) throws IOException {
        CalmCluster.run(directory, scene -> {
            var operator = new SimulatedClient(scene, "The operator");
            operator.start(scene.scheduler.random(), _ -> {
                operator.call((node, call) -> node.service().logs().create(call, ROSTER, Map.of(), false));
                operator.call((node, call) -> node.service()
                        .cursors()
                        .lease(call, ROSTER, Command.ANY_LOG, "w", "w", 60_000, Command.NO_EPOCH));
                scene.group.nodes.getFirst().environment.setClockError(Duration.ofMinutes(20));

                Map<String, Boolean> activity =
                        operator.call((node, call) -> node.service().groups().activity(call, Set.of("mail")));
                Reply<Boolean> deletion = Reply.call(operator, 1, (node, call) -> {
                    node.service().groups().delete(call, "mail");
                    return true;
                });

                assertThat(deletion.code()).isEqualTo(Code.REFUSED);
                assertThat(activity).containsEntry("mail", true);
            });
        });
    }
}
