/*
 * container/images/layer.h - unpack one layer of an image: tar, plain or with gzip, zstd, xz or bzip2.
 *
 * ".wh.NAME" deletes NAME of the layers below, and ".wh..wh..opq" all that its folder has there.
 * Source: OCI Image Format 1.0, layer.md; Linux, Documentation/filesystems/overlayfs.rst.
 */
#ifndef PK_CONTAINER_LAYER_H
#define PK_CONTAINER_LAYER_H

#include "base/err.h"

enum layer_mode {
	LAYER_FOR_OVERLAY, /* into an empty folder; deletions become overlay's marks */
	LAYER_ON_TOP,      /* over the layers below; deletions are carried out */
};

/*
 * Unpacks `archive` into `dir`. Both paths are absolute; `dir` becomes the working directory.
 * Nothing outside it is touched: links are followed as if it were "/", and a name that leaves it by
 * ".." is an error. Device nodes are left out.
 */
PK_CHECKED int layer_unpack(const char *archive, const char *dir, enum layer_mode mode,
			    struct pk_err *err);

/* Returns true if the unpacked folder hides all that lower layers have in it. */
bool layer_is_opaque(const char *folder);
/* Returns true if the layer holds a program for another CPU. `path` is a directory for
 * LAYER_FOR_OVERLAY, and otherwise an archive. */
bool layer_has_foreign_program(const char *path, enum layer_mode mode);

#endif
