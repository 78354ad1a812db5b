#include "roles/authority/decline.h"

const char *dsdn_decline_text(enum dsdn_decline cause)
{
    static const char *const texts[DSDN_DECLINES] = {
        [DSDN_DECLINE_DISK] = "it cannot write to its disk",
        [DSDN_DECLINE_FULL] = "it has no free space",
        [DSDN_DECLINE_BEHIND] = "it is behind the log",
        [DSDN_DECLINE_CLOCK] = "its clock is wrong",
        [DSDN_DECLINE_SUBMIT] = "it cannot submit its proofs",
        [DSDN_DECLINE_TWICE] = "another process uses its key",
        [DSDN_DECLINE_BRIEFLY] = "it is behind the log",
    };
    return cause ? texts[cause] : "";
}
