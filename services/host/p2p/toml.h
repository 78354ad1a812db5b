/* toml.h: a C interface to toml++, for files that consist of tables with strings, integers and arrays. */
#ifndef DSDN_SERVICES_HOST_P2P_TOML_H
#define DSDN_SERVICES_HOST_P2P_TOML_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

enum toml_type { TOML_IS_TABLE, TOML_IS_ARRAY, TOML_IS_STRING, TOML_IS_INTEGER, TOML_IS_OTHER };

struct toml_place {
    uint32_t line, column; /* from 1 */
};

/* Its strings live until the visitor returns.  A zero byte in one of them is replaced by 0x01. */
struct toml_item {
    const char *table; /* NULL: the key is at the top level */
    const char *key;
    bool is_element; /* of the array that was visited before it */
    enum toml_type type;
    const char *string;
    int64_t integer;
    struct toml_place key_place, place;
};

struct toml_failure {
    struct toml_place place; /* line 0: out of memory */
    char message[256];
};

/* toml_read visits each top-level key, each key of a top-level table, and each element of an array in such a table, until `visit`
 * returns false.  False: the text is not TOML, and nothing was visited. */
bool toml_read(const char *text, size_t len, bool (*visit)(void *self, const struct toml_item *item), void *self,
               struct toml_failure *failure);
/* toml_read_nested also visits the keys of tables within tables.  `table` is then a dotted name. */
bool toml_read_nested(const char *text, size_t len, bool (*visit)(void *self, const struct toml_item *item), void *self,
                      struct toml_failure *failure);

#ifdef __cplusplus
}
#endif

#endif
