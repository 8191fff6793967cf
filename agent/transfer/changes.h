/*
 * transfer/changes.h - the differences between two copies of a volume, as the sender writes them.
 *
 * They are a pax archive whose entries are named "KIND SPARSE OFFSET SIZE TEXT". KIND is a letter of enum
 * change_kind, the three numbers are those of struct writer_patch, and TEXT is a path unless stated.
 */
#ifndef PK_TRANSFER_CHANGES_H
#define PK_TRANSFER_CHANGES_H

enum change_kind {
	CHANGE_PUT = 'p',    /* anything but a regular file */
	CHANGE_WRITE = 'w',  /* data for a regular file */
	CHANGE_FINISH = 'f', /* the same, with the file's metadata; the last entry for that file */
	CHANGE_REMOVE = 'r',
	CHANGE_ALIVE = 'a', /* the sender is reading, and has found no difference lately */
	CHANGE_ERROR = 'x', /* TEXT says why the sender has given up */
	CHANGE_END = 'e',   /* TEXT is the digest of the sender's volume */
};

#endif
