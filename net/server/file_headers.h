/* file_headers.h: what headers about files mean (RFC 9110), from text to numbers and back: pure functions. */
#ifndef DSDN_NET_SERVER_FILE_HEADERS_H
#define DSDN_NET_SERVER_FILE_HEADERS_H

#include "log/base.h"

#define DSDN_HTTP_TYPE_MAX 160u  /* bytes of a Content-Type with its final zero */
#define DSDN_HTTP_SAVE_MAX 1100u /* ... of a Content-Disposition */

/* dsdn_http_has_tag: a list of entity tags has this one (quotes included), or is "*".  weak: W/"x" is "x". */
bool dsdn_http_has_tag(const char *list, const char *tag, bool weak);

/* dsdn_http_accepts: an Accept or Accept-Encoding header gives a weight above 0 to `name`, or else to `wildcard`.  The header and the
 * wildcard may be NULL. */
bool dsdn_http_accepts(const char *list, const char *name, const char *wildcard);
/* Whether files of a media type usually get smaller by compression. */
bool dsdn_http_is_compressible(const char *type);

enum dsdn_http_range { DSDN_RANGE_WHOLE, DSDN_RANGE_PART, DSDN_RANGE_BEHIND };

/* dsdn_http_range reads a Range for a file of `size` bytes.  PART: *from and *len are set, within the file.
 * BEHIND: nothing of it is there.  WHOLE: none was given, or several, or what this is nobody knows. */
enum dsdn_http_range dsdn_http_range(const char *header, uint64_t size, uint64_t *from, uint64_t *len);

/* dsdn_http_type_of_name is the media type that goes with the end of a name, or NULL. */
const char *dsdn_http_type_of_name(const char *name);

/* dsdn_http_type_of writes the media type of a file: `stated`, if that is one, else by its name.
 * Returns whether browsers may do more with it than show or play it: all files share one origin, so such a
 * page must get one of its own. */
bool dsdn_http_type_of(const char *name, const char *stated, char out[DSDN_HTTP_TYPE_MAX]);

/* dsdn_http_save writes how the file is called when somebody keeps it; save: he is to keep it. */
void dsdn_http_save(const char *name, bool save, char out[DSDN_HTTP_SAVE_MAX]);

#endif
