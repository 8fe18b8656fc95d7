package io.walnut.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import javax.xml.xpath.XPathExpressionException;
import javax.xml.xpath.XPathFactory;
import javax.xml.xpath.XPathNodes;
import org.junit.jupiter.api.Test;
import org.xml.sax.InputSource;

/** Maven does not keep the BOM, which has no parent, or the chart in step with the other modules. */
class BomTest {
    @Test
    void theBomHasEveryLibraryInTheVersionOfTheProject() throws Exception {
        List<String> libraries = new ArrayList<>();
        for (String module : texts(".", "modules/module")) {
            libraries.addAll(texts(module, "artifactId"));
        }
        libraries.removeAll(List.of("walnut-bom", "walnut-deploy", "walnut-simulation"));

        assertThat(texts("client/bom", "dependencyManagement/dependencies/dependency/artifactId"))
                .containsExactlyInAnyOrderElementsOf(libraries);
        assertThat(texts("client/bom", "version")).hasSize(1).isEqualTo(texts(".", "version"));
        assertThat(texts("client/bom", "properties/revision")).hasSize(1).isEqualTo(texts(".", "properties/revision"));
    }

    @Test
    void theChartInTheCheckoutNamesTheVersionOfTheProject() throws Exception {
        assertThat(Files.readAllLines(Path.of("helm/walnut/Chart.yaml")))
                .contains("appVersion: " + texts(".", "properties/revision").getFirst());
    }

    private static List<String> texts(String module, String path) throws XPathExpressionException {
        String inAnyNamespace = "/*/" + path.replaceAll("\\w+", "*[local-name()='$0']");
        List<String> texts = new ArrayList<>();
        XPathFactory.newInstance()
                .newXPath()
                .evaluateExpression(inAnyNamespace, new InputSource("../" + module + "/pom.xml"), XPathNodes.class)
                .forEach(node -> texts.add(node.getTextContent()));
        return texts;
    }
}
