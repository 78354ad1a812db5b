/* assurance.h: how much a verification has shown (docs/explanation/trust-model.md), from least to most. */
#ifndef DSDN_AUDIT_ASSURANCE_H
#define DSDN_AUDIT_ASSURANCE_H

enum assurance {
    ASSURANCE_NONE,
    ASSURANCE_CONSISTENT,
    ASSURANCE_AUTHORISED,
    ASSURANCE_INCLUDED,
    ASSURANCE_CANONICAL
};

const char *assurance_name(enum assurance level);
int assurance_find(const char *name); /* -1: no such level */

#endif
