// A metadata database that lost the end of its log or manifest opens as an earlier state. These
// checks notice that before a start deletes the data that the lost records stood for.
#pragma once

#include "server/node/control/state/catalog.h"

namespace decree::node {

// kCorruption if the disk has no identity, although replicas have run on it.
Status CheckIdentityCoversLog(Catalog& catalog);

// kCorruption if the disk has rows of a replica that it neither lists nor has removed.
Status CheckShellsCoverRows(Catalog& catalog);

// Adds the next step to an error of a start, if it is kCorruption.
Error WithRecoveryAdvice(const Error& error);

}  // namespace decree::node
