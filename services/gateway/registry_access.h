/*
 * gateway/registry_access.h - who may use which images of an installed registry. Pure.
 *
 * The image shop/web has the rights of the path /shop/web, if its registry is outside any group. An operator of the
 * registry itself may use all its images.
 */
#ifndef PK_GATEWAY_REGISTRY_ACCESS_H
#define PK_GATEWAY_REGISTRY_ACCESS_H

#include "api/caller.h"

/* `registry` is the app's id. `path` is decoded, and follows /v2 in the registry's API: "/shop/web/manifests/1". */
bool registry_allows(const struct caller *caller, const char *registry, const char *path,
		     bool changes);

#endif
