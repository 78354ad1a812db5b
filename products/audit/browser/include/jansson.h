/* Replaces libjansson in the WebAssembly build, which reads no JSON but a genesis and preconfirmations. */
#ifndef DSDN_VERIFIER_JANSSON_H
#define DSDN_VERIFIER_JANSSON_H

#include "products/audit/browser/portable/json.h"

typedef struct portable_json json_t;
typedef struct portable_json_error json_error_t;

static inline bool json_is(const json_t *v, enum portable_json_kind kind)
{
    return v && v->kind == kind;
}

#define json_loadb(text, len, flags, error) portable_json_load(text, len, error)
#define json_decref                         portable_json_free
#define json_is_null(v)                     json_is(v, PORTABLE_NULL)
#define json_is_boolean(v)                  false /* the parser refuses them */
#define json_is_true(v)                     false
#define json_is_integer(v)                  json_is(v, PORTABLE_INTEGER)
#define json_is_string(v)                   json_is(v, PORTABLE_STRING)
#define json_is_array(v)                    json_is(v, PORTABLE_ARRAY)
#define json_is_object(v)                   json_is(v, PORTABLE_OBJECT)
#define json_integer_value(v)               (json_is_integer(v) ? (v)->integer : 0)
#define json_string_value(v)                (json_is_string(v) ? (v)->string : NULL)
#define json_string_length(v)               (json_is_string(v) ? strlen((v)->string) : 0)
#define json_array_size(v)                  (json_is_array(v) ? (v)->cnt : 0)
#define json_array_get(v, i)                ((i) < json_array_size(v) ? &(v)->items[i] : NULL)
#define json_object_size(v)                 (json_is_object(v) ? (v)->cnt : 0)
#define json_object_get                     portable_json_member
#define json_object_iter(v)                 (json_object_size(v) ? (v)->items : NULL)
#define json_object_iter_next(v, at)        ((json_t *)(at) + 1 < (v)->items + (v)->cnt ? (json_t *)(at) + 1 : NULL)
#define json_object_iter_key(at)            (((json_t *)(at))->key)

void json_set_alloc_funcs(void *(*take)(size_t), void (*give)(void *)); /* only declared */

#endif
