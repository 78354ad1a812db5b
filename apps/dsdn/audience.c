#include "apps/dsdn/audience.h"

#include "apps/dsdn/language.h"

const struct cli_option audience_options[] = {
    {"public", 0, CLI_FLAG, NULL, AT(is_public),
     .doc = "run on any nodes, and let anybody read the program, its data and its result"},
    {"private", 0, CLI_FLAG, NULL, AT(is_private),
     .doc = "encrypt program, data and result, so that only the nodes of --on can read them\n"
            "The operators of those nodes can read them, and so can you. On a terminal you are asked once "
            "to accept the nodes, unless you give --yes."},
    {"on", 0, CLI_LIST, "NODE|any", AT(on),
     .doc =
         "run privately on this node, in a rented slot; repeat it for alternatives.  any: on two of four drawn nodes\n"
         "The default is `any`."},
    {"yes", 'y', CLI_FLAG, NULL, AT(yes), .doc = "accept the nodes of a private run without being asked"},
    {.name = NULL}};

int audience_settle(struct options *o, enum intent_visibility stated, struct dsdn_error *error)
{
    o->is_private |= o->on.cnt != 0;
    if (o->is_public && (o->is_private || o->local))
        return dsdn_fail(error, DSDN_E_USAGE, "--public and %s contradict each other; give only one",
                         o->local    ? "--local"
                         : o->on.cnt ? "--on"
                                     : "--private");
    if (o->local && o->is_private)
        answer_warn("%s", spoken("this run is on this machine, so no node can read it"));
    o->is_private &= !o->local;
    if (o->is_public || o->is_private || o->local) return DSDN_OK;
    o->local = stated == INTENT_PRIVATE;
    o->is_public = !o->local;
    return DSDN_OK;
}
