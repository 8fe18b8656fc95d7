package io.walnut.node.service.call;

import java.lang.annotation.ElementType;
import java.lang.annotation.Target;

/**
 * Marks a member that is public only for other packages of the service layer. It may rely on its caller for permissions and quotas, so
 * protocols must not use it. Architecture tests check this.
 */
@Target({ElementType.METHOD, ElementType.FIELD})
public @interface ServiceInternal {}
