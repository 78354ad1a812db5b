/* crc32c.h: dsdn_crc32c for one thread, and a processor without the instruction. */
#ifndef DSDN_AUDIT_BROWSER_PORTABLE_CRC32C_H
#define DSDN_AUDIT_BROWSER_PORTABLE_CRC32C_H

#include "log/base.h"

uint32_t portable_crc32c(uint32_t crc, const uint8_t *bytes, size_t len);

#endif
