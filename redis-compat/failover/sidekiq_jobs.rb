# Sidekiq: this program adds jobs, and `sidekiq -r ./sidekiq_jobs.rb -q $KEY` runs them.
require "sidekiq"

addresses = ENV["ADDRESSES"].split(",").map { _1.split(":") }.map { |host, port| {host:, port: port.to_i} }
redis = if ENV["MASTER_NAME"].empty?
  {url: "redis://#{ENV["ADDRESSES"]}"}
else
  {name: ENV["MASTER_NAME"], sentinels: addresses}
end
redis[:password] = ENV["PASSWORD"]
redis[:reconnect_attempts] = [0.1, 0.5, 1, 2, 2] unless ENV["RETRIES"].empty?
Sidekiq.configure_client { |config| config.redis = redis }
Sidekiq.configure_server { |config| config.redis = redis }

class ReportJob
  include Sidekiq::Job
  sidekiq_options queue: ENV["KEY"]

  def perform(number)
    File.write(ENV["DONE_FILE"], "#{number}\n", mode: "a")
  end
end

unless Sidekiq.server?
  $stdout.sync = true
  0.step do |number|
    begin
      ReportJob.perform_async(number)
      puts "ok #{number}"
    rescue => error
      puts "failed #{number} #{error.class} #{error.message}"
    end
    sleep ENV["PAUSE_MS"].to_i / 1000.0
  end
end
