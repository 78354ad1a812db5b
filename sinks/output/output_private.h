/* output_private.h: what the files behind output.h share. */
#ifndef DSDN_SINKS_OUTPUT_OUTPUT_PRIVATE_H
#define DSDN_SINKS_OUTPUT_OUTPUT_PRIVATE_H

#include "sinks/output/output.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

/* ---- output.c ---- */

/* Reports errno. */
int dsdn_output_fail(const struct dsdn_output *out, struct dsdn_error *error);
/* Describes what has the destination's name.  False: nothing has, or see errno. */
bool dsdn_output_stat(const struct dsdn_output *out, struct stat *st);

/* ---- output_content.c ---- */

/* Gives a file that ends in a hole its size. */
int dsdn_output_end_content(struct dsdn_output *out, struct dsdn_error *error);
/* Makes out->fd, which may have content, a copy of the file `from`. */
int dsdn_output_copy(struct dsdn_output *out, int from, struct dsdn_error *error);
/* Adds to a failure that the old content is lost.  Returns rc. */
int dsdn_output_note_damage(int rc, struct dsdn_error *error);

/* ---- output_attributes.c; `old` is the replaced file, or NULL ---- */

mode_t dsdn_output_creation_mode(const struct dsdn_output *out, const struct stat *old);
/* Gives out->fd its mode. */
void dsdn_output_set_mode(struct dsdn_output *out, const struct stat *old);
/* The same, after the owner, group and extended attributes of the old file. */
void dsdn_output_inherit(struct dsdn_output *out, const struct stat *old);
void dsdn_output_set_time(struct dsdn_output *out);
void dsdn_output_set_link_attributes(struct dsdn_output *out);

#endif
