/* program_json.h: the one reader of JSON that another program has written, such as restic, cargo or skopeo,
 * or that is meant for one, such as package.json.
 *
 * Such text either gives a value or an error that names its source; no caller may skip what does not parse.
 * In return the reader takes all that these programs consider JSON, which is more than jansson does:
 *
 *     an integer outside 64 signed bits    becomes a real, so json_is_integer is false for it
 *     a byte that is not UTF-8             becomes U+FFFD, as in restic's own output
 *     half of a surrogate pair             likewise
 *     a member that is given twice         has its last value
 *     a byte order mark                    is ignored
 *
 * DSDN's own formats are read by log/json_value.h, which refuses all of these. */
#ifndef DSDN_CLIENT_PROGRAM_JSON_H
#define DSDN_CLIENT_PROGRAM_JSON_H

#include "log/json.h"

#include <jansson.h>

#define PROGRAM_JSON_REPLACEMENT "\xef\xbf\xbd"

/* Reads one object or array.  `source` is for the error, as in "the output of `restic ls`".  *value is for
 * json_decref, and NULL after a failure.  MALFORMED. */
int program_json_read(const char *source, const char *text, size_t len, json_t **value,
                      struct dsdn_error *error);

/* Output with one object on each line.  The caller sets the first group and zeroes the rest. */
struct program_lines {
    const char *source;
    void *self;
    int (*take_object)(void *self, const json_t *object, struct dsdn_error *error);
    /* For programs that also print plain text: it gets each line that does not begin like an object.  NULL:
     * such a line is an error. */
    void (*take_text)(void *self, const char *line);

    uint64_t cnt;              /* of the lines so far */
    struct dsdn_error failure; /* of the first line that failed */
};

/* Takes the whole lines of `output`, and removes them from it.  A line that fails does not stop the others,
 * and is reported by program_lines_finish. */
void program_lines_take(struct program_lines *lines, struct dsdn_text *output);
/* Takes the rest once the program has ended, and returns the first failure.  MALFORMED, also for a last line
 * that was cut, and for output that `output` could not hold. */
int program_lines_finish(struct program_lines *lines, struct dsdn_text *output, struct dsdn_error *error);

#endif
