// Reads records from JSON Lines and from JSON documents of any size.
#pragma once

#include <memory>

#include "client/cli/input/input_options.h"
#include "client/cli/input/record_source.h"
#include "kv/text/text_reader.h"

namespace decree::cli::input {

// `lines` and `state` must outlive the source.
Result<std::unique_ptr<RecordSource>> OpenJson(const Sample& sample, const InputOptions& given,
                                               text::TextReader& lines, ReadState& state);

}  // namespace decree::cli::input
