// Only client/backup/location/location_backup.cc still includes this name.
#pragma once

#include "client/backup/copy/backup.h"
