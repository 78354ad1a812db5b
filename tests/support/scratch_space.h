/* scratch_space.h: where test programs keep their files.  Whatever runs them has let scratch.sh choose. */
#ifndef DSDN_TESTS_SCRATCH_SPACE_H
#define DSDN_TESTS_SCRATCH_SPACE_H

#include <stdlib.h>

static inline const char *scratch_space(void)
{
    const char *folder = getenv("DSDN_SCRATCH");
    if (!folder || !*folder) folder = getenv("TMPDIR"); /* a program that was started by hand */
    return folder && *folder ? folder : "/tmp";
}

#endif
