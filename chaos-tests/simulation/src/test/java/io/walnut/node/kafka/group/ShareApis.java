package io.walnut.node.kafka.group;

import io.walnut.node.kafka.topic.Topics;
import io.walnut.node.kafka.wire.Apis;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.cluster.LeadershipView;

/** Adds the handlers of share consumers as {@link Groups} does. They need no coordinator. */
public final class ShareApis {
    private ShareApis() {}

    public static void addTo(Apis apis, NodeService service, LeadershipView leadership, Topics topics) {
        new ShareFetchApi(
                        service,
                        topics,
                        new GroupAccess(service.catalog(), topics),
                        new ShareTakes(service, leadership))
                .addTo(apis);
    }
}
