/* reference.c: the engine keeps references (statemachine/references.h), so their event has nothing to do. */
#include "roles/reducers.h"
#include "statemachine/references.h"

static_assert((int)DSDN_CODE_REFERENCE_REPEATED == DSDN_CODE_OF_REPETITION &&
              (int)DSDN_CODE_REFERENCE_USED == DSDN_CODE_OF_OTHER_EVENTS &&
              (int)DSDN_CODE_REFERENCE_MISPLACED == DSDN_CODE_OF_MISPLACEMENT);

dsdn_outcome dsdn_reduce_reference_given(struct dsdn_context *, const struct dsdn_ev_reference_given *)
{
    return DSDN_RESULT(OK);
}
