/* kept.h: which of the files that a service writes outside /data are kept (docs/formats/guest.md).
 *
 * The guest and the client share this rule, so it uses only the C library and does no I/O. */
#ifndef DSDN_COMPUTE_SERVICE_KEPT_H
#define DSDN_COMPUTE_SERVICE_KEPT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Variables of the manifest.  Each is a list of absolute paths, separated by colons. */
#define DSDN_KEEP      "DSDN_KEEP"
#define DSDN_KEEP_AUTO "auto"           /* in that list: every file of the kind KEPT_DATA */
#define DSDN_KEEP_OURS "DSDN_KEEP_OURS" /* kept files that win over a changed image */

/* Paths in a saved /data. */
#define DSDN_KEPT_FOLDER  ".dsdn"
#define DSDN_KEPT_FILES   DSDN_KEPT_FOLDER "/files"
#define DSDN_KEPT_SHIPPED DSDN_KEPT_FOLDER "/shipped"
#define DSDN_KEPT_DISCARD DSDN_KEPT_FOLDER "/discard"
#define DSDN_KEPT_ADOPT   DSDN_KEPT_FOLDER "/adopt"
#define DSDN_KEPT_MODE    ".dsdn-mode"

/* The guest's own command on an EXEC stream. */
#define DSDN_KEPT_COMMAND "dsdn-files"
/* In the log of a version that cannot start, followed by paths. */
#define DSDN_KEPT_CONFLICT "both the program and this version have changed "
/* In the log of a program that has stopped: a word of the owner's, this, and paths. */
#define DSDN_KEPT_MISSED ": this stop discards "

enum kept_kind { KEPT_DATA, KEPT_CODE, KEPT_CACHE, KEPT_BUILD, KEPT_TEMPORARY, KEPT_LOCK, KEPT_SYSTEM };

enum kept_question {
    KEPT_IS_SHIPPED,    /* the image has this path */
    KEPT_SHIPS_CODE,    /* this folder of the image has a file for which kept_is_code_name is true */
    KEPT_IS_WRITTEN,    /* the program has written this path */
    KEPT_IS_SQLITE,     /* the written file begins like a database of SQLite */
    KEPT_LEADS_TO_DATA, /* it is a link into /data, such as start scripts make */
    KEPT_IS_PROGRAM     /* it is an executable in the ELF format */
};

struct kept_file {
    const char *path;      /* absolute, without links */
    const char *directory; /* the program's working directory */
    uint64_t size;
    bool is_folder;
    bool (*ask)(void *self, enum kept_question question, const char *path); /* NULL: the answer is no */
    void *self;
    bool is_late; /* it was written after the program had begun to listen */
};

enum kept_kind kept_kind_of(const struct kept_file *file);
const char *kept_kind_name(enum kept_kind kind);

bool kept_is_code_name(const char *name);
/* kept_marks_database says whether a file of that name makes its whole folder a database. */
bool kept_marks_database(const char *name);
/* Python may prefer such a file to a new version of its source, so not even a list keeps it. */
bool kept_is_bytecode(const char *path);
/* kept_may_matter says whether the owner is told before a file is discarded.  `kind` is the name of one. */
bool kept_may_matter(const char *kind, const char *path, uint64_t size);
/* kept_journal_ending returns the length of the ending that makes a path a database's journal, or 0. */
size_t kept_journal_ending(const char *path);
/* kept_covers says whether `path` is `named`, lies below it, or is a journal of that database. */
bool kept_covers(const char *named, const char *path);

#endif
