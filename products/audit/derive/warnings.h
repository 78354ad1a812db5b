/* warnings.h: what a reader of the result must know although it changes no exit status.  Warnings about
 * speed or set-up do not belong here: they concern only whoever runs the command. */
#ifndef DSDN_AUDIT_WARNINGS_H
#define DSDN_AUDIT_WARNINGS_H

#include <stdint.h>

enum { WARNINGS_KEPT = 16, WARNING_CAP = 480 };

struct warnings {
    char list[WARNINGS_KEPT][WARNING_CAP]; /* if there are more, the last one says so */
    uint32_t cnt;
};

/* Prints a warning, also with --quiet, and keeps it for the outputs.  A repeated one is ignored. */
struct input;
void input_warn(struct input *input, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
