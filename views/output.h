/* output.h: where results go: a text file or standard output.  A file
 * gets its name when it is whole; what fails leaves nothing behind.  Nothing that exists is replaced unless
 * `force` says so. */
#ifndef DSDN_VIEWS_OUTPUT_H
#define DSDN_VIEWS_OUTPUT_H

#include "log/error.h"

#include <stdio.h>

#define OUTPUT_PATH_MAX 4096u

struct output {
    FILE *file, *standard;
    char path[OUTPUT_PATH_MAX]; /* "" for standard output, a device or a pipe */
    char part[OUTPUT_PATH_MAX]; /* path.partial */
};

/* output_is_standard says whether path means standard output: NULL, "-", or a name of where it goes already. */
bool output_is_standard(const char *path);
/* Returns whether the path is standard output, a device or a pipe. */
bool output_is_stream(const char *path);
/* output_open opens path for writing; standard output means the stream `standard`.  A device or a pipe is written into; a file is
 * out->part until output_close, which a library may write itself.  EXISTS when it is taken; LOCKED when another run writes
 * it; IO. */
int output_open(struct output *out, FILE *standard, const char *path, bool force, struct dsdn_error *error);
/* output_write writes bytes. */
int output_write(struct output *out, const void *bytes, size_t len, struct dsdn_error *error);
/* output_close makes the file durable and gives it its name when rc is 0, removes it otherwise; returns rc or
 * the failure. */
int output_close(struct output *out, int rc, struct dsdn_error *error);

/* output_copy copies the file `from` to an output, replacing what is there. */
int output_copy(const char *from, FILE *standard, const char *to, struct dsdn_error *error);

/* output_check fails if nothing could be written at path, so that a command finds out before its work.
 * output_check_state does so for --state, a directory that is made when it is needed. */
int output_check(const char *path, struct dsdn_error *error);
int output_check_state(const char *dir, struct dsdn_error *error);
/* Creates and removes a file next to `path`.  The error names `option` and the path.  A device or a pipe passes. */
int output_check_writable(const char *option, const char *path, struct dsdn_error *error);

/* output_taken is EXISTS when path is taken and force is not set. */
int output_taken(const char *path, bool force, struct dsdn_error *error);
/* output_file is for what a library writes by name: name is path, or what the link there points at.  EXISTS as
 * output_taken.  Standard output, a device or a pipe needs a spool instead. */
int output_file(const char *path, bool force, char name[OUTPUT_PATH_MAX], struct dsdn_error *error);

/* The steps of output_open, for writers of their own.  output_names gives the final and the temporary name;
 * output_remove_part removes a temporary file that was left behind, or returns LOCKED if it is in use. */
int output_names(const char *path, char *name, char *part, struct dsdn_error *error);
int output_remove_part(const char *part, struct dsdn_error *error);
void output_strip_slashes(const char *path, char name[OUTPUT_PATH_MAX]);

/* Both are false if the path does not exist. */
bool is_directory(const char *path);
bool is_regular(const char *path);

#endif
